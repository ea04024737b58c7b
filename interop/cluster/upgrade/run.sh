#!/usr/bin/env bash
# A cluster of an earlier commit is upgraded under load, and downgraded; see README.md, or --help.
source "$(dirname "$0")/../../lib/env.sh"
here=$interop/cluster/upgrade
# shellcheck source=old_programs.sh
source "$here/old_programs.sh"
# The suites of links have the clients, and that of share groups has the workers and the rules for jobs.
export PYTHONPATH=$PYTHONPATH:$interop/links/lib:$interop/clients/shares
export SHARE_WORKERS=$INTEROP_WORK/shares

need_old_programs
[[ ${1:-} != --build ]] || exit 0
need_python
need_klamm
need_klamm_connect
python "$here/upgrade.py" "$@"
