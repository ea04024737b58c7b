#!/usr/bin/env bash
# TLS, SASL and ACLs with real clients and with nodes of Kafka; see security.py.
source "$(dirname "$0")/../../lib/env.sh"
source "$(dirname "$0")/../../clients/matrix/build.sh"

export MIRROR_MAKER=$INTEROP_WORK/mirror-maker

need_client_programs
need_klamm
need_jars "$interop/security/logins/pom.xml" "$MIRROR_MAKER"
export PYTHONPATH=$PYTHONPATH:$interop/clients/matrix:$interop/clients/matrix/python
python "$interop/security/logins/security.py" "$@"
