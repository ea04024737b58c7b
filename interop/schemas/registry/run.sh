#!/usr/bin/env bash
# Schema Registries that fail, run on Kafka, and authenticate their clients; see main.py.
source "$(dirname "$0")/../../lib/env.sh"
need_python
need_kafka_tools
need_kafka_broker
need_klamm
python "$interop/schemas/registry/main.py" "$@"
