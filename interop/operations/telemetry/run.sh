#!/usr/bin/env bash
# Java's clients and librdkafka push their metrics, and /metrics shows them; see telemetry.py.
source "$(dirname "$0")/../../lib/env.sh"

# The parsers of the suite `metrics`.
parser=$INTEROP_WORK/metrics/prometheus_client-0.26.0
install_parser() {
  [[ -e $parser/.done ]] && return
  rm -rf "$parser"
  fetch "$INTEROP_WORK/venv/bin/pip" -q install --no-deps --target "$parser" prometheus_client==0.26.0
  touch "$parser/.done"
}

need_python
need_kafka_tools
need_klamm
alone install_parser
PYTHONPATH=$PYTHONPATH:$parser python "$interop/operations/telemetry/telemetry.py" "$@"
