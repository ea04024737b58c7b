#!/usr/bin/env bash
# The tests of the PostgreSQL connection, sink and change data capture that need a real server. An argument narrows the filter.
source "$(dirname "$0")/../../lib/env.sh"
# shellcheck source=server.sh
source "$interop/connect/postgres/server.sh"

start_postgres
cd "$repo"
cargo test --workspace --lib -- --ignored "${1:-real_postgres}"
