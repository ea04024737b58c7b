#!/usr/bin/env bash
# Power failures of three nodes; see power.py. Needs root.
source "$(dirname "$0")/../../lib/env.sh"
need_python
need_klamm
[[ " $* " != *" --kafka "* ]] || need_kafka_broker
with_loop_devices "$interop/storage/power/power.py" "$@"
