#!/usr/bin/env bash
# Compares /metrics with Kafka 4.4.0's metrics from a JMX exporter; see metrics.py.
source "$(dirname "$0")/../../lib/env.sh"

need_metrics_parser
if [[ " $* " == *" --r"* ]]; then
  need_kafka_broker
  export EXPORTER=$INTEROP_WORK/metrics/jmx_prometheus_javaagent-1.0.1.jar
  [[ -e $EXPORTER ]] || fetch mvn -q -B dependency:copy -DoutputDirectory="$INTEROP_WORK/metrics" \
    -Dartifact=io.prometheus.jmx:jmx_prometheus_javaagent:1.0.1
fi
[[ " $* " == *" --record"* ]] || need_klamm
python "$interop/operations/metrics/metrics.py" "$@"
