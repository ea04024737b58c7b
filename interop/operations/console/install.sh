# Sourced after lib/env.sh: installs the packages of package.json, for the tests and for .ci/lint.
# shellcheck shell=bash disable=SC2154

export CONSOLE_PACKAGES=$INTEROP_WORK/console

install_console_packages() {
  cmp -s "$interop/operations/console/package-lock.json" "$CONSOLE_PACKAGES/package-lock.json" && [[ -e $CONSOLE_PACKAGES/.done ]] && return
  command -v npm >/dev/null || cannot_run "Node.js with npm is not installed"
  rm -rf "$CONSOLE_PACKAGES"
  mkdir -p "$CONSOLE_PACKAGES"
  cp "$interop/operations/console/package.json" "$interop/operations/console/package-lock.json" "$CONSOLE_PACKAGES"
  fetch npm ci --prefix "$CONSOLE_PACKAGES" --ignore-scripts --no-audit --no-fund --loglevel error
  touch "$CONSOLE_PACKAGES/.done"
}

alone install_console_packages
