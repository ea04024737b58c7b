#!/usr/bin/env bash
# Compares Klamm's transforms and predicates with those of Kafka Connect, Debezium and Iceberg, on generated cases.
#
#   transforms.sh [SEED]      a fresh set of cases
#   transforms.sh --record    replaces the sample that `cargo test` replays
# shellcheck source=interop/lib/env.sh
source "$(dirname "$0")/../../lib/env.sh"

here=$interop/connect/formats
jars=${CONNECT_JARS:-$INTEROP_WORK/connect-formats}
[[ -n ${CONNECT_JARS:-} ]] || need_jars "$here/pom.xml" "$jars"

# generate SEED ROUNDS [outbox|iceberg]
generate() {
  java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Dorg.slf4j.simpleLogger.defaultLogLevel=off -cp "$jars/*" "$here/Transforms.java" "$@"
}

if [[ ${1:-} == --record ]]; then
  generate 1 6 >"$repo/crates/connect/transforms/src/tests/recorded.txt"
  generate 1 21 outbox >"$repo/crates/connect/transforms/src/tests/recorded-outbox.txt"
  generate 1 12 iceberg >"$repo/crates/connect/transforms/src/tests/recorded-iceberg.txt"
  exit
fi

seed=${1:-2}
echo "transforms: seed $seed"
export KLAMM_TEST_TRANSFORM_CASES=$INTEROP_WORK/transform-cases.txt
generate "$seed" 300 >"$KLAMM_TEST_TRANSFORM_CASES"
generate "$seed" 100 outbox >>"$KLAMM_TEST_TRANSFORM_CASES"
generate "$seed" 100 iceberg >>"$KLAMM_TEST_TRANSFORM_CASES"
cd "$repo"
cargo test --workspace --lib -- --ignored fresh_transform_cases
