#!/usr/bin/env bash
# The cluster of a Kafka course: brokers 101, 102 and 103, a topic with two replicas, and a broker that stops.
#
#     examples/three_brokers/run.sh
#
# Uses the ports 9101-9103 and 9201-9203 of localhost, and a temporary folder that it removes.
set -euo pipefail
cd "$(dirname "$0")"
settings=$PWD
target=${CARGO_TARGET_DIR:-../../target}
[[ $target == /* ]] || target=$PWD/$target
cargo build --features as-in-tests --quiet --bin klamm
PATH=$target/debug:$PATH
brokers=localhost:9101,localhost:9102,localhost:9103
records=3000
work=$(mktemp -d)
cd "$work"

process=()
stop_all() {
  kill "${process[@]}" 2>/dev/null || true
  wait || true
  rm -rf "$work"
}
trap stop_all EXIT

start() {
  for broker in "$@"; do
    klamm kafka-server-start "$settings/$broker.properties" >"$broker.log" 2>&1 &
    process[broker]=$!
  done
  for broker in "$@"; do
    until grep -q "Kafka Server started" "$broker.log"; do
      kill -0 "${process[$broker]}" 2>/dev/null || { cat "$broker.log"; exit 1; }
      sleep 0.05
    done
  done
}

stop() {
  kill "${process[$1]}"
  wait "${process[$1]}" || true
  unset "process[$1]"
}

describe() { klamm kafka-topics --bootstrap-server "$brokers" --describe --topic trucks; }

cluster=$(klamm kafka-storage random-uuid)
# The quorum knows each controller by the id of its directory, so an empty disk cannot vote in its place.
controllers=
for number in 1 2 3; do
  controllers+="${controllers:+,}10$number@localhost:920$number:$(klamm kafka-storage random-uuid)"
done
for broker in 101 102 103; do
  klamm kafka-storage format --cluster-id "$cluster" --config "$settings/$broker.properties" \
    --initial-controllers "$controllers" >/dev/null
done
start 101 102 103

klamm kafka-topics --bootstrap-server "$brokers" --create --topic trucks --partitions 3 --replication-factor 2
seq -f "truck-%g:on its way" "$records" |
  klamm kafka-console-producer --bootstrap-server "$brokers" --topic trucks \
    --reader-property parse.key=true --reader-property key.separator=:
describe

echo "Broker 101 stops. Its partitions get other leaders:"
stop 101
describe
read=$(klamm kafka-console-consumer --bootstrap-server "$brokers" --topic trucks --from-beginning \
  --max-messages "$records" --timeout-ms 10000 2>/dev/null | wc -l | tr -d ' ')
echo "$read of $records records are still there."

echo "Broker 101 returns, and copies what it has missed:"
start 101
describe
[ "$read" = "$records" ]
