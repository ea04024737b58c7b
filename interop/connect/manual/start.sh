#!/usr/bin/env bash
# Starts the servers that a page of docs/connect names as its prerequisites: start.sh broker worker postgresql
# Only interop/applications/manual calls it. The servers end with the namespaces of the page.
set -euo pipefail
: "${CHECKOUT:?this script runs inside interop/applications/manual}"
folder=$(mktemp -d)

# start COMMAND...: runs a server in the background.
start() {
  "$@" </dev/null >"$folder/$server.log" 2>&1 &
}

# wait_until COMMAND...: repeats the command until it succeeds, and fails if the last server has exited.
wait_until() {
  until "$@" >/dev/null 2>&1; do
    kill -0 $! || { cat "$folder/$server.log" && exit 1; }
    sleep 0.2
  done
}

for server in "$@"; do
  case $server in
  broker)
    start klamm dev --ephemeral
    wait_until grep 'Kafka on' "$folder/broker.log"
    ;;
  worker)
    # The pages must work with the file that their reader has saved.
    awk '/^```/ { inside = /properties/; next } inside' "$CHECKOUT/docs/connect/README.md" >worker.properties
    start klamm-connect standalone worker.properties
    wait_until curl --fail localhost:8083/health
    ;;
  postgresql)
    initdb --no-sync --auth=trust --username=postgres --encoding=UTF8 --locale=C "$folder/postgresql" >/dev/null
    start postgres -D "$folder/postgresql" -k '' -c wal_level=logical
    wait_until pg_isready --host=localhost --username=postgres
    ;;
  mysql)
    options=(--no-defaults --user="$(id -un)" --datadir="$folder/mysql" --mysqlx=OFF --innodb-use-native-aio=OFF)
    mysqld "${options[@]}" --initialize-insecure 2>"$folder/mysql.log"
    start mysqld "${options[@]}" --socket="$folder/socket" --bind-address=127.0.0.1 --gtid-mode=ON --enforce-gtid-consistency=ON
    wait_until mysql --no-defaults --host=127.0.0.1 --user=root --execute='DO 1'
    ;;
  minio)
    start env MINIO_UPDATE=off minio server --address 127.0.0.1:9000 "$folder/objects"
    wait_until curl --fail 127.0.0.1:9000/minio/health/cluster
    ;;
  duckdb-extensions)
    # DuckDB cannot download them here, so they are put where it looks first.
    for extension in "$INTEROP_WORK"/iceberg-python/lib/*/site-packages/duckdb_extension_*/extensions/*/*.duckdb_extension; do
      place=~/.duckdb/extensions/$(basename "${extension%/*}")/$(duckdb -csv -noheader -c 'PRAGMA platform')
      mkdir -p "$place"
      ln -s "$extension" "$place"
    done
    ;;
  opensearch)
    # On a busy machine it starts too slowly for one command, so the page waits for it in further steps.
    start "$CHECKOUT/examples/wikimedia/opensearch.sh" run "$INTEROP_WORK/opensearch" "$folder" 9200
    ;;
  *)
    echo "there is no server $server" >&2
    exit 2
    ;;
  esac
done
