#!/usr/bin/env bash
# Builds the manual's site, and checks its tables and its search in headless Chromium.
source "$(dirname "$0")/../../lib/env.sh"
# shellcheck source=../../operations/console/install.sh
source "$interop/operations/console/install.sh"

CHROMIUM=${CHROMIUM:-$(command -v chromium || command -v chromium-browser || command -v google-chrome)} ||
  cannot_run "Chromium is not installed"
SITE=$(mktemp -d)
trap 'rm -rf "$SITE"' EXIT
export CHROMIUM SITE
"$repo/packaging/site/build.sh" "$SITE"
node --test --test-reporter=spec "$interop/applications/site/site.test.js"
