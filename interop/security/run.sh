#!/usr/bin/env bash
# TLS, SASL and ACLs with real clients and with nodes of Kafka; see security.py.
source "$(dirname "$0")/../lib/env.sh"
source "$(dirname "$0")/../clients/build.sh"

need_client_programs
need_klamm
export PYTHONPATH=$PYTHONPATH:$interop/clients:$interop/clients/python
python "$interop/security/security.py" "$@"
