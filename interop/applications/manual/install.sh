#!/usr/bin/env bash
# Installs the server that a page needs, and prints the folder of its programs.
source "$(dirname "$0")/../../lib/env.sh"

case $1 in
postgresql)
  # shellcheck source=../../connect/postgres/server.sh
  source "$interop/connect/postgres/server.sh"
  need_postgres >&2
  echo "$postgres_bin"
  ;;
mysql)
  # shellcheck source=../../connect/mysql/server.sh
  source "$interop/connect/mysql/server.sh"
  need_mysql
  echo "$MYSQL_ROOT/bin"
  ;;
minio)
  need_conda minio minio-server=2025.01.20
  echo "$INTEROP_WORK/minio/bin"
  ;;
duckdb)
  need_conda duckdb duckdb-cli=1.4
  echo "$INTEROP_WORK/duckdb/bin"
  ;;
iceberg)
  need_conda other-stores seaweedfs=4.18 rclone=1.73.3
  need_venv iceberg-python "$interop/connect/iceberg/requirements.txt"
  echo "$INTEROP_WORK/other-stores/bin:$INTEROP_WORK/iceberg-python/bin"
  ;;
opensearch)
  install_opensearch() { fetch "$repo/examples/wikimedia/opensearch.sh" install "$INTEROP_WORK/opensearch"; }
  alone install_opensearch
  echo "$INTEROP_WORK/opensearch/bin"
  ;;
*)
  echo "a page can need postgresql, mysql, minio, duckdb, iceberg or opensearch, but not $1" >&2
  exit 2
  ;;
esac
