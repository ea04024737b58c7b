#!/usr/bin/env bash
# Brokers with several log directories; see logdirs.py. `run.sh --kafka` shows what Kafka does.
source "$(dirname "$0")/../../lib/env.sh"
need_python
need_klamm
[[ " $* " != *" --kafka "* ]] || need_kafka_broker
python "$interop/storage/logdirs/logdirs.py" "$@"
