#!/usr/bin/env bash
# The tests of the PostgreSQL connection, sink and change data capture that need a real server. An argument narrows the filter.
# Without one, jdbc.py also compares the sink with the recorded tables of Aiven's.
source "$(dirname "$0")/../../lib/env.sh"
# shellcheck source=server.sh
source "$interop/connect/postgres/server.sh"

start_postgres
cd "$repo"
cargo test --workspace --lib -- --ignored "${1:-real_postgres}"
[[ $# == 0 ]] || exit 0

need_python
need_klamm
need_klamm_connect
POSTGRES_BIN=$postgres_bin python "$interop/connect/postgres/jdbc.py"
