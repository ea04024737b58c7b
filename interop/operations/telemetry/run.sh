#!/usr/bin/env bash
# Java's clients and librdkafka push their metrics, and /metrics shows them; see telemetry.py.
source "$(dirname "$0")/../../lib/env.sh"

need_metrics_parser
need_kafka_tools
need_klamm
python "$interop/operations/telemetry/telemetry.py" "$@"
