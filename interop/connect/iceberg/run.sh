#!/usr/bin/env bash
# The Iceberg sink, judged by Java's reader, PyIceberg and DuckDB; see README.md, or --help.
# shellcheck source=../../lib/env.sh
source "$(dirname "$0")/../../lib/env.sh"
# shellcheck source=../postgres/server.sh
source "$interop/connect/postgres/server.sh"

here=$interop/connect/iceberg
export ICEBERG_WORK=$INTEROP_WORK/iceberg CONNECT=$INTEROP_WORK/connect

# Each program gets its endpoint and keys from the suite, and must not look for others.
unset "${!AWS_@}" "${!MINIO_@}" "${!PYICEBERG_@}"
export AWS_EC2_METADATA_DISABLED=true AWS_CONFIG_FILE=/dev/null AWS_SHARED_CREDENTIALS_FILE=/dev/null

build_judge() {
  local hash
  hash=$(cat "$here"/*.java "$here/pom.xml" | sha256sum)
  [[ $(cat "$ICEBERG_WORK/classes/.hash" 2>/dev/null) == "$hash" ]] && return
  javac -J-XX:TieredStopAtLevel=1 -proc:none --release 25 -cp "$ICEBERG_WORK/plug-ins/iceberg/*" \
    -d "$ICEBERG_WORK/classes" "$here"/*.java
  echo "$hash" >"$ICEBERG_WORK/classes/.hash"
}

# Like need_klamm_connect, but with the sink, whose own tests run too.
need_worker_with_sink() {
  [[ -z ${KLAMM_CONNECT_BIN:-} ]] || return 0
  local test=(cargo test --quiet --workspace --features klamm-connect/iceberg)
  (cd "$repo" && "${test[@]}" --test connect --test iceberg --no-run)
  # A copy, because other suites replace the program with one that lacks the sink.
  export KLAMM_CONNECT_BIN=$ICEBERG_WORK/klamm-connect
  (cd "$repo" && cp --remove-destination "${CARGO_TARGET_DIR:-target}/debug/klamm-connect" "$KLAMM_CONNECT_BIN")
  (cd "$repo" && "${test[@]}" --test iceberg)
}

need_venv iceberg-python "$here/requirements.txt"
need_jars "$here/pom.xml" "$ICEBERG_WORK/plug-ins/iceberg"
need_jars "$interop/applications/connect/pom.xml" "$CONNECT"
need_conda minio minio-server=2025.01.20
# The same folder as in the suite for tiered storage.
need_conda other-stores seaweedfs=4.18 rclone=1.73.3
need_postgres
alone build_judge
need_klamm
need_worker_with_sink
# The converters come first, because lib has a module `messages` too.
modules=$interop/connect/converters:$PYTHONPATH:$interop/storage/tiered:$interop/connect/worker
POSTGRES_BIN=$postgres_bin PYTHONPATH=$modules "$INTEROP_WORK/iceberg-python/bin/python" "$here/scenarios.py" "$@"
[[ $# != 0 ]] || "$interop/applications/manual/run.sh" "$repo/docs/connect/recipes/iceberg-table.md"
