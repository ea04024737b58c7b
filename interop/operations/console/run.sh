#!/usr/bin/env bash
# Tests the web console in headless Chromium.
#
#   run.sh [NAME...] [--OPTION...]    all tests, or those of NAME.test.js; options go to `node --test`
#   run.sh --lint                     checks the types of the pages, and lints pages and tests
#   run.sh --screenshots              writes the pictures in docs/images
#   run.sh --screenshots FOLDER       writes pictures of all pages: narrow and wide, light and dark
#   run.sh --cost [ROUNDS]            measures the processor time that ten open consoles cost a node under full load
source "$(dirname "$0")/../../lib/env.sh"
# shellcheck source=install.sh
source "$interop/operations/console/install.sh"

if [[ ${1:-} == --lint ]]; then
  cd "$repo"
  failed=0
  "$CONSOLE_PACKAGES/node_modules/.bin/tsc" -p interop/operations/console || failed=1
  "$CONSOLE_PACKAGES/node_modules/.bin/oxlint" -c interop/operations/console/oxlint.json crates/services/console/web interop/operations/console interop/applications/site packaging/site || failed=1
  exit $failed
fi

CHROMIUM=${CHROMIUM:-$(command -v chromium || command -v chromium-browser || command -v google-chrome)} ||
  cannot_run "Chromium is not installed"
export CHROMIUM
KLAMM_BIN=${KLAMM:-$KLAMM_BIN}
need_klamm

if [[ ${1:-} == --screenshots ]]; then
  exec node "$interop/operations/console/screenshots/main.js" "${@:2}"
elif [[ ${1:-} == --cost ]]; then
  exec node "$interop/operations/console/cost.js" "${@:2}"
fi

files=() options=()
for argument; do
  if [[ $argument == -* ]]; then options+=("$argument"); else files+=("$interop/operations/console/$argument.test.js"); fi
done
((${#files[@]})) || files=("$interop"/operations/console/*.test.js)
[[ ${files[*]} != */connectors.test.js* ]] || need_klamm_connect
exec node --test --test-concurrency=1 --test-reporter=spec "${options[@]}" "${files[@]}"
