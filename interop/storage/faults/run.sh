#!/usr/bin/env bash
# Disks that fill up, fail or hang; see faults.py. `run.sh --kafka` runs the cases in which Kafka does the same.
source "$(dirname "$0")/../../lib/env.sh"
need_python
need_klamm
[[ " $* " == *" --kafka"* ]] && need_kafka_broker
with_loop_devices "$interop/storage/faults/faults.py" "$@"
