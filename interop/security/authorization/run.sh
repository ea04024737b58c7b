#!/usr/bin/env bash
# Compares Klamm's authorizer with that of Kafka 4.4.0; see README.md.
#
#   run.sh                 both parts
#   run.sh matrix          every API with each right missing in turn, compared with the responses in data/
#   run.sh random [SETS]   random sets of ACLs, 20,000 by default, compared with Kafka's StandardAuthorizer
#   run.sh --record        replaces data/ and the sample in crates/common/security/tests/data by what Kafka answers
source "$(dirname "$0")/../../lib/env.sh"
here=$interop/security/authorization
need_kafka_broker

matrix() {
  need_python
  python "$here/authorization.py" "$@"
}

# decide SETS FILE. With an empty hosts file, Java looks up no text that is no address.
decide() {
  java -Xmx512M -XX:+UseSerialGC -Dfile.encoding=UTF-8 -Djdk.net.hosts.file=/dev/null \
    -Dlog4j2.configurationFile="$interop/lib/kafka-tools/log4j2.xml" -cp "$INTEROP_BROKER/*" "$here/RandomAcls.java" "$@"
}

random() {
  decisions=$(mktemp)
  trap 'rm -f "$decisions"' EXIT
  decide "${1:-20000}" "$decisions"
  (cd "$repo" && KLAMM_ACL_DECISIONS=$decisions cargo test -q --workspace --test standard_authorizer -- --nocapture)
}

case ${1:-} in
  --record)
    decide 120 "$repo/crates/common/security/tests/data/kafka-4.4.0-acl-decisions.tsv"
    matrix --record
    ;;
  matrix) need_klamm && matrix ;;
  random) random "${@:2}" ;;
  "")
    need_klamm
    matrix
    random
    ;;
  *)
    echo "unknown argument: $1" >&2
    exit 2
    ;;
esac
