#!/usr/bin/env bash
# Compares how Klamm and Kafka 4.4.0 describe and change settings; see configs.py and README.md. Needs nothing but Python
# and Klamm.
#
#   run.sh [FAMILY ...]                 compare with data/
#   run.sh --properties FAMILY DIR PORT the server.properties of the broker to record from; its controller on PORT + 1
#   run.sh --record FAMILY DIR PORT     replace data/FAMILY-4.4.0.json.gz by the answers of such a broker, freshly formatted
source "$(dirname "$0")/../../lib/env.sh"
[[ ${1:-} == --record || ${1:-} == --properties ]] || need_klamm
# With more processors, Klamm accepts higher numbers of threads than Kafka.
export KLAMM_PROCESSORS=2
exec python3 "$interop/protocol/configs/configs.py" "$@"
