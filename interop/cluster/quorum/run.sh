#!/usr/bin/env bash
# Quorums of three controllers; see quorum.py.
source "$(dirname "$0")/../../lib/env.sh"
need_python
need_kafka_tools
need_kafka_broker
export INTEROP_BROKER_4_3=$INTEROP_WORK/broker-4.3
need_jars "$interop/cluster/quorum/pom.xml" "$INTEROP_BROKER_4_3"
need_klamm
python "$interop/cluster/quorum/quorum.py" "$@"
