#!/usr/bin/env bash
# Each change, login and use of a topic gives one event in the audit log; see README.md, or --help.
source "$(dirname "$0")/../../lib/env.sh"
here=$interop/security/audit
export PYTHONPATH=$PYTHONPATH:$interop/security/authorization

# The mount of the small disk ends with the suite.
isolated=(unshare --mount)
[[ $(id -u) == 0 ]] || isolated+=(--map-root-user)
"${isolated[@]}" true || forbidden "this machine allows no mount namespaces"

need_venv audit "$here/requirements.txt"
need_kafka_broker
need_klamm
need_klamm_connect
umask 022
"${isolated[@]}" "$INTEROP_WORK/audit/bin/python" "$here/audit.py" "$@"
