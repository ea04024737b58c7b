#!/usr/bin/env bash
# MirrorMaker 2 between two brokers.
#
#   run.sh               the following three
#   run.sh --connectors  the ignored tests of klamm-connect-mirror
#   run.sh --handover    klamm-connect and Kafka's MirrorMaker take turns; see handover.py and both_ways.py
#   run.sh --incidents   faults that users have reported, and metrics; see incidents.py and scrape.py
#   run.sh --record      writes the crate's golden files again, with Kafka's classes
source "$(dirname "$0")/../../lib/env.sh"

suite=$interop/connect/mirror
export MIRROR_MAKER=$INTEROP_WORK/mirror-maker

record() {
  local classes=$INTEROP_WORK/mirror-golden
  need_jars "$suite/pom.xml" "$MIRROR_MAKER"
  javac -encoding UTF-8 -cp "$MIRROR_MAKER/*" -d "$classes" "$suite/Golden.java"
  java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Dorg.slf4j.simpleLogger.defaultLogLevel=error -cp "$classes:$MIRROR_MAKER/*" \
    org.apache.kafka.connect.mirror.Golden "$repo/crates/connect/connectors/mirror/src/tests/golden"
}

connectors() {
  need_python
  need_klamm
  (cd "$repo" && python "$suite/with_brokers.py" cargo test --workspace --lib -- --ignored tests::between_brokers:: tests::failover::)
}

handover() {
  need_python
  need_klamm
  need_jars "$suite/pom.xml" "$MIRROR_MAKER"
  need_klamm_connect
  python "$suite/both_ways.py"
  python "$suite/handover.py"
}

incidents() {
  need_python
  need_klamm
  need_klamm_connect
  python "$suite/incidents.py"
  python "$suite/scrape.py"
}

case ${1:-} in
--record) record ;;
--connectors) connectors ;;
--handover) handover ;;
--incidents) incidents ;;
"")
  connectors
  handover
  incidents
  ;;
*)
  echo "usage: run.sh [--connectors | --handover | --incidents | --record]" >&2
  exit 2
  ;;
esac
