#!/usr/bin/env bash
# Client quotas and delegation tokens; see quotas.py.
source "$(dirname "$0")/../../lib/env.sh"
need_python
need_kafka_tools
need_kafka_broker
[[ " $* " == *" --kafka "* || " $* " == *" --record "* ]] || need_klamm
python "$interop/security/quotas/quotas.py" "$@"
