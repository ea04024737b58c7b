#!/usr/bin/env bash
# Principals and home-made certificates, judged by Java; see tls.py and authorities.py.
source "$(dirname "$0")/../../lib/env.sh"
need_python
need_klamm
need_kafka_broker
python "$interop/security/tls/tls.py" "$@"
python "$interop/security/tls/authorities.py"
