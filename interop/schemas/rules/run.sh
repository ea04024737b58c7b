#!/usr/bin/env bash
# The registry's verdicts on random pairs of schemas, compared with other implementations of the formats; see rules.py.
source "$(dirname "$0")/../../lib/env.sh"
work=$INTEROP_WORK/schemarules
export SCHEMARULES_JARS=$work/jars

install_references() {
  local wanted=$interop/schemas/rules/requirements.txt
  jars "$interop/schemas/rules/pom.xml" "$SCHEMARULES_JARS"
  cmp -s "$wanted" "$work/venv/requirements.txt" && return
  rm -rf "$work/venv"
  python3 -m venv "$work/venv" >&2
  fetch "$work/venv/bin/pip" -q install -r "$wanted"
  cp "$wanted" "$work/venv"
}

alone install_references
need_klamm
"$work/venv/bin/python" "$interop/schemas/rules/rules.py" "$@"
