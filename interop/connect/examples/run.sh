#!/usr/bin/env bash
# Runs the pipelines of examples/connect, and checks what they print.
source "$(dirname "$0")/../../lib/env.sh"
# shellcheck source=../postgres/server.sh
source "$interop/connect/postgres/server.sh"

command -v micromamba >/dev/null || cannot_run "micromamba is not installed; it installs OpenSearch from conda-forge"
need_klamm
need_klamm_connect
need_postgres
export OPENSEARCH_PREFIX=$INTEROP_WORK/opensearch PATH=$postgres_bin:$PATH
install_opensearch() { fetch "$repo/examples/wikimedia/opensearch.sh" install "$OPENSEARCH_PREFIX"; }
alone install_opensearch
EXAMPLE=${EXAMPLE:-$(RUST_PROFILE=dev cargo_example klamm wikimedia)}
export EXAMPLE

# expect TEXT ARGUMENT...: the last line of the example must contain the text.
expect() {
  local output
  output=$("$repo/examples/connect/run.sh" "${@:2}" </dev/null)
  echo "$output"
  [[ ${output##*$'\n'} == *"$1"* ]]
}

expect 'Each line is a record' files
expect '"Kayak paddle"' postgres
expect '"title":' wikimedia --replay
