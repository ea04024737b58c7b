#!/usr/bin/env bash
# Replicated topics while nodes and links fail; see history.py.
source "$(dirname "$0")/../../lib/env.sh"
need_python
if [[ ! "$*" =~ --(planted|check|help) ]]; then
  [[ "$*" != *kafka* ]] || need_kafka_broker
  # Without other names, all nodes are Klamm's.
  [[ "$*" == *kafka* && "$*" != *klamm* ]] || need_klamm
fi
python "$interop/cluster/history/history.py" "$@"
