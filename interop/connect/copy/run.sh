#!/usr/bin/env bash
# The copy of a database under generated changes and faults; see generate.py. POSTGRES_BIN selects the server.
source "$(dirname "$0")/../../lib/env.sh"
# shellcheck source=../postgres/server.sh
source "$interop/connect/postgres/server.sh"

need_python
need_klamm
need_klamm_connect
[[ -n ${POSTGRES_BIN:-} ]] || need_postgres
export POSTGRES_BIN=${POSTGRES_BIN:-$postgres_bin} PYTHONPATH=$PYTHONPATH:$interop/connect/worker
python "$interop/connect/copy/generate.py" "$@"
