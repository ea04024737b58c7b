#!/usr/bin/env bash
# Fetches the jars of Kafka's broker once and prints their folder; `cargo xtask bench --kafka` uses it.
source "$(dirname "${BASH_SOURCE[0]}")/../env.sh"
need_kafka_broker
echo "$INTEROP_BROKER"
