#!/usr/bin/env bash
# Clusters of several nodes of Klamm and Kafka; see cluster.py.
source "$(dirname "$0")/../../lib/env.sh"
need_python
need_kafka_tools
need_kafka_broker
need_klamm
python "$interop/cluster/mixed/cluster.py" "$@"
