#!/usr/bin/env bash
# Klamm's client copies records in transactions while its processes are killed; see exactlyonce.py.
source "$(dirname "$0")/../../lib/env.sh"
need_python
need_kafka_tools
need_kafka_broker
need_klamm
[[ -n ${EXAMPLE:-} ]] || (cd "$repo" && cargo build --release -p klamm-client --example exactly_once)
export EXAMPLE=${EXAMPLE:-$repo/target/release/examples/exactly_once}
python "$interop/clients/exactlyonce/exactlyonce.py" "$@"
