#!/usr/bin/env bash
# Apache Kafka's own integration tests, with Klamm processes as their brokers and controllers. See README.md, or --help.
source "$(dirname "$0")/../../lib/env.sh"
here=$interop/protocol/kafkatests
export KAFKA_TESTS=$INTEROP_WORK/kafkatests
export PATH=$PATH:/usr/sbin:/sbin

build_adapter() {
  jars "$here/pom.xml" "$KAFKA_TESTS/jars"
  local hash
  hash=$(cat "$here/pom.xml" "$here"/adapter/*.java | sha256sum)
  [[ $(cat "$KAFKA_TESTS/classes/.hash" 2>/dev/null) == "$hash" ]] && return
  rm -rf "$KAFKA_TESTS/classes"
  javac -J-XX:TieredStopAtLevel=1 -proc:none -nowarn -cp "$KAFKA_TESTS/jars/*" -d "$KAFKA_TESTS/classes" "$here"/adapter/*.java
  echo "$hash" >"$KAFKA_TESTS/classes/.hash"
}

[[ " $* " != *" --help "* ]] || exec python3 "$here/kafkatests.py" --help
command -v ip >/dev/null || cannot_run "ip is not installed: install iproute2"
# Some tests connect to fixed ports or expect a name to be unreachable, so they get a network with only loopback.
isolated=(unshare --net)
((EUID == 0)) || isolated+=(--map-root-user)
isolated+=(sh -c 'ip link set lo up && exec "$@"' -)
"${isolated[@]}" true 2>/dev/null || forbidden "this machine does not allow a network namespace, which keeps the tests off the network"
alone build_adapter
[[ " $* " == *" --kafka "* || " $* " == *" --list "* ]] || need_klamm
exec "${isolated[@]}" python3 "$here/kafkatests.py" "$@"
