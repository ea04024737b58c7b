#!/usr/bin/env bash
# Confluent's Python serializers exchange records with Klamm's console tools, through Klamm's registry; see
# test_exchange.py. Arguments are for pytest.
source "$(dirname "$0")/../../lib/env.sh"
venv=$INTEROP_WORK/serializers

install_serializers() {
  local wanted=$interop/schemas/serializers/requirements.txt
  cmp -s "$wanted" "$venv/requirements.txt" && return
  rm -rf "$venv"
  python3 -m venv "$venv" >&2
  fetch "$venv/bin/pip" -q install -r "$wanted"
  cp "$wanted" "$venv"
}

alone install_serializers
need_klamm
"$venv/bin/python" -m pytest -q -p no:cacheprovider "$interop/schemas/serializers" "$@"
