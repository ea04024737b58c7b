#!/usr/bin/env bash
# Starts Klamm and a Connect worker with two connectors, shows their result, and stops everything. See README.md.
set -euo pipefail
here=$(dirname "$(realpath "$0")")
target=${CARGO_TARGET_DIR:-$here/../../target}
[[ $target == /* ]] || target=$PWD/$target
# shellcheck source=../processes.sh
source "$here/../processes.sh"

pipeline=${1:-files} replay=''
case "$*" in
  '' | files | postgres | wikimedia) ;;
  'wikimedia --replay') replay=yes ;;
  *) fail "usage: run.sh [files | postgres | wikimedia [--replay]]" ;;
esac

build() {
  cargo build --workspace --features as-in-tests --manifest-path "$here/../../Cargo.toml" --target-dir "$target" "$@"
}

start_opensearch() {
  local script=$here/../wikimedia/opensearch.sh prefix=${OPENSEARCH_PREFIX:-$target/opensearch}
  command -v curl >/dev/null || fail "This example needs curl."
  "$script" install "$prefix"
  mkdir "$data/opensearch"
  start opensearch "$script" run "$prefix" "$data/opensearch" 0
  wait_for opensearch test -s "$data/opensearch/logs/http.ports"
  export EXAMPLE_OPENSEARCH
  EXAMPLE_OPENSEARCH=http://$(head -n 1 "$data/opensearch/logs/http.ports")
  echo "OpenSearch   $EXAMPLE_OPENSEARCH"
}

start_postgres() {
  local user=(env) initdb
  initdb=$({ compgen -G '/usr/lib/postgresql/*/bin/initdb' || command -v initdb; } | sort -V | tail -n 1) ||
    fail "This example needs PostgreSQL's server, such as Debian's package postgresql."
  postgres=$(dirname "$initdb")
  mkdir "$data/postgres"
  if ((EUID == 0)); then
    # PostgreSQL does not run as root.
    chown 65534 "$data/postgres"
    user=(setpriv --reuid=65534 --regid=65534 --clear-groups)
  fi
  "${user[@]}" "$initdb" --no-sync --auth=trust --username=postgres --encoding=UTF8 --locale=C "$data/postgres" >/dev/null
  export EXAMPLE_POSTGRES_PORT=${EXAMPLE_POSTGRES_PORT:-$((20000 + RANDOM % 10000))}
  start postgres "${user[@]}" "$postgres/postgres" -D "$data/postgres" -h 127.0.0.1 -p "$EXAMPLE_POSTGRES_PORT" -k '' -c wal_level=logical
  wait_for postgres grep -q 'ready to accept connections' "$logs/postgres"
  echo "PostgreSQL   psql -h 127.0.0.1 -p $EXAMPLE_POSTGRES_PORT -U postgres"
}

start_worker() {
  start worker "$connect" standalone "$here/worker.properties" "$here/$pipeline-source.json" "$here/$pipeline-sink.json" \
    --override "bootstrap.servers=$kafka" --override listeners=http://127.0.0.1:0 --override offset.storage.file.filename=offsets
  echo "Connect      $(address worker 'REST API is at ')/connectors?expand=status"
  echo
}

sql() {
  echo "> $1"
  "$postgres/psql" -Xq -h 127.0.0.1 -p "$EXAMPLE_POSTGRES_PORT" -U postgres -c "$1"
}

# found INDEX QUERY FIELDS: prints these fields of the first matches, and fails without any.
found() {
  curl -sf --noproxy '*' "$EXAMPLE_OPENSEARCH/$1/_search?q=$2&_source=$3&filter_path=hits.hits._source" | grep -o '"_source":{[^}]*}' |
    sed 's/^"_source":/  /'
}

not_found() {
  ! found "$@" >/dev/null
}

files() {
  printf '%s\n' 'Hello, Connect' 'Each line is a record' >in.txt
  start_worker
  wait_for worker grep -q record out.txt
  echo "Lines that are appended to $data/in.txt pass through the topic lines into out.txt:"
  sed 's/^/  /' out.txt
}

postgres() {
  start_postgres
  start_opensearch
  sql "create table products (id int primary key, name text, price numeric(6, 2))"
  sql "insert into products values (1, 'Red kayak', 499), (2, 'Paddle', 39.9)"
  start_worker
  wait_for worker found shop.public.products kayak '*'
  sql "update products set name = 'Kayak paddle' where id = 2; delete from products where id = 1"
  wait_for worker not_found shop.public.products red '*'
  found shop.public.products kayak '*'
}

wikimedia() {
  export EXAMPLE_STREAM=https://stream.wikimedia.org/v2/stream/recentchange
  export EXAMPLE_USER_AGENT="klamm-connect-example/1.0${WIKIMEDIA_CONTACT:+ ($WIKIMEDIA_CONTACT)}"
  if [[ -n $replay ]]; then
    [[ -n ${EXAMPLE:-} ]] || build --example wikimedia
    start replay "${EXAMPLE:-$target/debug/examples/wikimedia}" replay
    EXAMPLE_STREAM=$(address replay "events on ")
  fi
  start_opensearch
  start_worker
  patience=60 advice="; without internet access, use --replay" wait_for worker found wikimedia '*' wiki,title
}

[[ -n ${KLAMM_BIN:-} ]] || build --bin klamm
[[ -n ${KLAMM_CONNECT_BIN:-} ]] || build --bin klamm-connect
klamm=$(realpath "${KLAMM_BIN:-$target/debug/klamm}") connect=$(realpath "${KLAMM_CONNECT_BIN:-$target/debug/klamm-connect}")

# The servers' user must reach its folders.
chmod go+x "$data"
cd "$data"
start klamm "$klamm" dev --ephemeral --port 0
kafka=$(address klamm "Kafka on ")
echo "Klamm        $kafka"
case $pipeline in
  files) files ;;
  postgres) postgres ;;
  wikimedia) wikimedia ;;
esac
if [[ -t 0 ]]; then
  read -r -p $'\n'"The pipeline runs until you press Enter. " || true
fi
