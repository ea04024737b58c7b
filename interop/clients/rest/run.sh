#!/usr/bin/env bash
# The REST API with a client of Confluent's REST Proxy, and its speed; see README.md.
source "$(dirname "$0")/../../lib/env.sh"
here=$interop/clients/rest
export REST_PACKAGES=$INTEROP_WORK/rest KLAMM_BIN

install_packages() {
  cmp -s "$here/package-lock.json" "$REST_PACKAGES/package-lock.json" && [[ -e $REST_PACKAGES/.done ]] && return
  rm -rf "$REST_PACKAGES"
  mkdir -p "$REST_PACKAGES"
  cp "$here/package.json" "$here/package-lock.json" "$REST_PACKAGES"
  fetch npm ci --prefix "$REST_PACKAGES" --ignore-scripts --no-audit --no-fund --loglevel error
  touch "$REST_PACKAGES/.done"
}

command -v npm >/dev/null || cannot_run "Node.js with npm is not installed"
need_klamm
case ${1:-client} in
  client)
    alone install_packages
    node "$here/client.js"
    ;;
  speed) node "$here/speed.js" "${@:2}" ;;
  *) cannot_run "the parts are client and speed, not $1" ;;
esac
