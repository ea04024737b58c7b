#!/usr/bin/env bash
# Starts Klamm, OpenSearch, the producer and two consumers, shows a search, and stops everything. See README.md.
set -euo pipefail
here=$(dirname "$(realpath "$0")")
target=${CARGO_TARGET_DIR:-$here/../../target}
[[ $target == /* ]] || target=$PWD/$target
# shellcheck source=../processes.sh
source "$here/../processes.sh"

usage="usage: run.sh [--replay | --stream URL] [--opensearch URL] [--query WORDS] [--screenshot FILE.png]"
replay='' stream=() opensearch='' query='' screenshot=''
while (($#)); do
  [[ $1 == --replay || $# -ge 2 ]] || fail "$usage"
  case $1 in
    --replay) replay=yes ;;
    --stream) stream=(--stream "$2") && shift ;;
    --opensearch) opensearch=$2 && shift ;;
    --query) query=$2 && shift ;;
    --screenshot) screenshot=$(mkdir -p "$(dirname "$2")" && realpath "$(dirname "$2")")/$(basename "$2") && shift ;;
    *) fail "$usage" ;;
  esac
  shift
done
[[ -z $screenshot ]] || command -v chromium >/dev/null || fail "--screenshot needs chromium"

prefix=${OPENSEARCH_PREFIX:-$target/opensearch}
[[ -n $opensearch ]] || "$here/opensearch.sh" install "$prefix" || fail "An OpenSearch that runs already can be used with --opensearch URL."
if [[ -z ${KLAMM_BIN:-} || -z ${EXAMPLE:-} ]]; then
  cargo build --features as-in-tests --manifest-path "$here/../../Cargo.toml" --target-dir "$target" --bin klamm --example wikimedia
fi
klamm=${KLAMM_BIN:-$target/debug/klamm} wikimedia=${EXAMPLE:-$target/debug/examples/wikimedia}

has_events() {
  local found
  found=$("$wikimedia" search --opensearch "$opensearch") && ((${found%% *} >= $1))
}

take_screenshot() {
  local options=(--headless --disable-gpu --disable-quic --no-first-run --disable-background-networking
    --disable-component-update --disable-sync --hide-scrollbars "--user-data-dir=$logs/chromium" "--window-size=860,480")
  ((EUID != 0)) || options+=(--no-sandbox)
  chromium "${options[@]}" "--screenshot=$logs/page.png" "$page?q=$(printf %s "$query" | od -An -v -tx1 | tr -d '\n' | tr ' ' %)" \
    >"$logs/chromium.log" 2>&1 || true
  [[ -s $logs/page.png ]] || fail "$(cat "$logs/chromium.log")"
  install -m 644 "$logs/page.png" "$screenshot"
}

start klamm "$klamm" dev --ephemeral --port 0
kafka=$(address klamm "Kafka on ")
echo "Klamm        $kafka"

if [[ -z $opensearch ]]; then
  start opensearch "$here/opensearch.sh" run "$prefix" "$data" 0
  wait_for opensearch test -s "$data/logs/http.ports"
  opensearch=http://$(head -n 1 "$data/logs/http.ports")
  echo "OpenSearch   $opensearch"
fi

if [[ -n $replay ]]; then
  start replay "$wikimedia" replay
  stream=(--stream "$(address replay "events on ")")
fi
echo "events       ${stream[1]:-recent changes of Wikimedia}"
start producer "$wikimedia" produce --bootstrap-server "$kafka" ${stream[@]+"${stream[@]}"}
start consumer-1 "$wikimedia" index --bootstrap-server "$kafka" --opensearch "$opensearch"
start consumer-2 "$wikimedia" index --bootstrap-server "$kafka" --opensearch "$opensearch"
start page "$wikimedia" page --opensearch "$opensearch"
page=$(address page "search on ")
echo "search page  $page"

patience=60 advice="; without internet access, use --replay" wait_for producer has_events 1
wait_for producer has_events 300
echo
"$wikimedia" search --opensearch "$opensearch" --query "$query"
if [[ -n $screenshot ]]; then
  take_screenshot
elif [[ -t 0 ]]; then
  read -r -p $'\n'"More events arrive on $page until you press Enter. " || true
fi
