#!/usr/bin/env bash
# Balancing and the removal of brokers on real nodes; see balance.py.
source "$(dirname "$0")/../../lib/env.sh"
need_python
need_klamm
need_kafka_broker
need_kafka_tools
python "$interop/cluster/balance/balance.py" "$@"
