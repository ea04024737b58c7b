#!/usr/bin/env bash
# Kafka Connect with an exactly-once source; see connect.py.
source "$(dirname "$0")/../../lib/env.sh"

export CONNECT=$INTEROP_WORK/connect

need_python
need_kafka_broker
need_klamm
need_jars "$interop/applications/connect/pom.xml" "$CONNECT"
python "$interop/applications/connect/connect.py" "$@"
