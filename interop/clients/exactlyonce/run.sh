#!/usr/bin/env bash
# Klamm's client copies records in transactions while its processes are killed; see exactlyonce.py.
source "$(dirname "$0")/../../lib/env.sh"
need_python
need_kafka_tools
need_kafka_broker
need_klamm
EXAMPLE=${EXAMPLE:-$(cargo_example klamm-client exactly_once)}
export EXAMPLE
python "$interop/clients/exactlyonce/exactlyonce.py" "$@"
