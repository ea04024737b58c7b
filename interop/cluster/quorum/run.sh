#!/usr/bin/env bash
# Quorums of three controllers; see quorum.py.
source "$(dirname "$0")/../../lib/env.sh"
need_python
need_kafka_tools
need_kafka_broker
need_older_broker 4.3.1
need_klamm
python "$interop/cluster/quorum/quorum.py" "$@"
