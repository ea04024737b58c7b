#!/usr/bin/env bash
# Clusters of Kafka are switched to Klamm and back while they are used; see migration.py.
source "$(dirname "$0")/../../lib/env.sh"
need_python
need_kafka_tools
need_kafka_broker
need_klamm
python "$interop/cluster/migration/migration.py" "$@"
