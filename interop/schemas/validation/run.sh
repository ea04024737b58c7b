#!/usr/bin/env bash
# Real producers write to topics with schema validation; see validation.py.
source "$(dirname "$0")/../../lib/env.sh"
command -v openssl >/dev/null || cannot_run "openssl is not installed"
need_python
need_klamm
need_kafka_tools
python "$interop/schemas/validation/validation.py" "$@"
