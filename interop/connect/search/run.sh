#!/usr/bin/env bash
# The search sinks against a real OpenSearch on loopback: the tests of crates/connect/connectors/basic/src/search/tests/real_server.rs.
source "$(dirname "$0")/../../lib/env.sh"
prefix=$INTEROP_WORK/opensearch
opensearch=$repo/examples/wikimedia/opensearch.sh

if [[ ! -e $prefix/.installed ]]; then
  command -v micromamba >/dev/null || cannot_run "micromamba is not installed; it installs OpenSearch from conda-forge"
  install_opensearch() { fetch "$opensearch" install "$prefix"; }
  alone install_opensearch
fi
((EUID != 0)) || command -v setpriv >/dev/null || cannot_run "setpriv is not installed; OpenSearch does not run as root"

folder=$(mktemp -d)
"$opensearch" run "$prefix" "$folder" 0 >"$folder/output" 2>&1 &
server=$!
trap 'kill "$server" 2>/dev/null || true; wait "$server" || true; rm -rf "$folder"' EXIT

# OpenSearch writes this file when it accepts requests.
ports=$folder/logs/http.ports
deadline=$((SECONDS + 300))
until [[ -s $ports ]]; do
  if ! kill -0 "$server" 2>/dev/null || ((SECONDS > deadline)); then
    tail -40 "$folder/output" >&2
    echo "OpenSearch has not started" >&2
    exit 1
  fi
  sleep 0.5
done

cd "$repo"
# With the whole workspace, the programs are those of `cargo test --workspace`.
KLAMM_TEST_OPENSEARCH=http://$(head -1 "$ports") cargo test -q --workspace --lib -- --ignored search::tests::real_server
