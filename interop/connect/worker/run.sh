#!/usr/bin/env bash
# The worker klamm-connect; see worker.py.
source "$(dirname "$0")/../../lib/env.sh"
# shellcheck source=../postgres/server.sh
source "$interop/connect/postgres/server.sh"

export CONNECT=$INTEROP_WORK/connect CONNECT_ADDITIONS=$INTEROP_WORK/connect-additions

need_python
need_klamm
need_klamm_connect
need_postgres
need_jars "$interop/applications/connect/pom.xml" "$CONNECT"
need_jars "$interop/connect/worker/pom.xml" "$CONNECT_ADDITIONS"
POSTGRES_BIN=$postgres_bin python "$interop/connect/worker/worker.py" "$@"
