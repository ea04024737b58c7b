#!/usr/bin/env bash
# Checks that klamm-client builds with few features, that its documentation has no broken link, and that its package builds.
set -euo pipefail
cd "$(dirname "$0")/.."
for features in "" tls,lz4,json; do
  cargo clippy --quiet --package klamm-client --no-default-features --features "$features" -- -D warnings
done
RUSTDOCFLAGS="-D warnings" cargo doc --quiet --package klamm-client --no-deps
cargo package --package klamm-client --allow-dirty
