#!/usr/bin/env bash
# The group, the topics and the REST API of Connect's worker.
#
#   run.sh           compares the recorded bytes of klamm-connect-worker with Java's, and runs its tests that need a broker
#   run.sh --record  writes the recorded bytes again
source "$(dirname "$0")/../../lib/env.sh"

recorded=$repo/crates/connect/worker/src/tests/java.txt

java_bytes() {
  java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Dfile.encoding=UTF-8 -cp "$INTEROP_WORK/connect/*" "$interop/connect/herder/Recorded.java"
}

need_jars "$interop/applications/connect/pom.xml" "$INTEROP_WORK/connect"
if [[ ${1:-} == --record ]]; then
  java_bytes >"$recorded"
  exit
fi
java_bytes | diff - "$recorded"

need_klamm
home=$(mktemp -d)
"$KLAMM_BIN" dev --dir "$home/data" --port 0 --console-port off --registry-port off >"$home/log" 2>&1 &
broker=$!
trap 'kill "$broker"; wait "$broker" || true; rm -rf "$home"' EXIT
until address=$(grep -m1 -oP 'is running: Kafka on \K\S+' "$home/log"); do
  kill -0 "$broker"
  sleep 0.1
done
keytool -genkeypair -keystore "$home/key.p12" -storepass secret -alias worker -keyalg EC -dname CN=worker -ext san=ip:127.0.0.1
keytool -exportcert -keystore "$home/key.p12" -storepass secret -alias worker -rfc >"$home/certificate.pem"

export KLAMM_TEST_BOOTSTRAP=$address KLAMM_TEST_BROKER_PID=$broker KLAMM_TEST_KEYS=$home
cd "$repo"
cargo test -q --workspace --lib -- --ignored tests::worker_group:: tests::with_broker::
cargo test -q --workspace --lib -- --ignored tests::paused_broker::
