#!/usr/bin/env bash
# Kafka and Klamm compact the same folders; see compaction.py.
source "$(dirname "$0")/../../lib/env.sh"
need_python
need_kafka_broker
need_klamm
python "$interop/storage/compaction/compaction.py" "$@"
