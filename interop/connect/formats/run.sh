#!/usr/bin/env bash
# Compares Klamm's converters and transforms with those of Kafka Connect, and its Avro with Apache Avro, on generated cases.
#
#   run.sh [SEED]      a fresh set of cases
#   run.sh --record    replaces the sample of the converters that `cargo test` replays
# shellcheck source=interop/lib/env.sh
source "$(dirname "$0")/../../lib/env.sh"

here=$interop/connect/formats
jars=${CONNECT_JARS:-$INTEROP_WORK/connect-formats}
[[ -n ${CONNECT_JARS:-} ]] || need_jars "$here/pom.xml" "$jars"

scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
javac -J-XX:TieredStopAtLevel=1 -J-XX:+UseSerialGC -proc:none -cp "$jars/*" -d "$scratch" "$here"/converters/*.java

# generate SEED COUNT FILE
generate() {
  java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -cp "$scratch:$jars/*" Converters "$@"
}

if [[ ${1:-} == --record ]]; then
  generate 1 500 "$repo/crates/connect/converters/src/tests/kafka-4.4.0.jsonl"
  exit
fi

seed=${1:-2}
echo "converters: seed $seed"
export KLAMM_TEST_CONVERTER_CASES=$scratch/cases.jsonl
generate "$seed" 50000 "$KLAMM_TEST_CONVERTER_CASES"
(cd "$repo" && cargo test --workspace --lib -- --ignored fresh_converter_cases)
"$here/transforms.sh" "$seed"
