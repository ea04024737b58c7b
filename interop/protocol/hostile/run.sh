#!/usr/bin/env bash
# What strangers may do to a broker that faces an open port, while an honest client works; see hostile.py and
# README.md. Needs nothing but Python and Klamm.
#
#   run.sh [SCENARIO ...]    by default all; --list prints them
#   run.sh --ci              the short form
#   run.sh --secure          with TLS, SASL and ACLs, which needs openssl; also with --ci
#   run.sh --http [--ci]     against the HTTP listeners of the registry, the console and Connect; see services.py
#   run.sh --kafka           the same against Kafka 4.4.0 with its own defaults, as the baseline
#   run.sh --json FILE       keeps the figures too; --seed N repeats a run
source "$(dirname "$0")/../../lib/env.sh"
if [[ " $* " == *" --kafka "* ]]; then need_kafka_broker; elif [[ " $* " != *" --list "* ]]; then need_klamm; fi
if [[ ${1:-} == --http ]]; then
  need_klamm_connect
  exec python3 "$interop/protocol/hostile/services.py" "${@:2}"
fi
exec python3 "$interop/protocol/hostile/hostile.py" "$@"
