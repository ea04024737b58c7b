#!/usr/bin/env bash
# Clusters of Kafka are switched to Klamm and back while they are used; see migration.py.
source "$(dirname "$0")/../../lib/env.sh"
need_python
need_kafka_tools
need_klamm
if [[ ${1-} == --kafka ]]; then
  for version in ${2//,/ }; do
    need_older_broker "$version"
    python "$interop/cluster/migration/migration.py" --kafka "$version" "${@:3}"
  done
else
  need_kafka_broker
  python "$interop/cluster/migration/migration.py" "$@"
fi
