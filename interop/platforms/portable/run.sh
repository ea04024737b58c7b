#!/usr/bin/env bash
# Runs all tests and the suites for the safety of data with the system calls of the build for macOS.
source "$(dirname "$0")/../../lib/env.sh"
cd "$repo" || exit
# Other steps use the programs in the usual folder meanwhile.
export CARGO_TARGET_DIR=${CARGO_TARGET_DIR:-$repo/target}/portable
export KLAMM_BIN=$CARGO_TARGET_DIR/debug/klamm EXAMPLE=$CARGO_TARGET_DIR/debug/examples/exactly_once
cargo test --quiet --workspace --features portable --no-run
# This is the limit of open files in a shell of macOS.
(ulimit -Sn 256 && cargo test --quiet --workspace --features portable --no-fail-fast)

interop/storage/kill9/run.sh --cycles 8
interop/storage/power/run.sh --cycles 4
interop/storage/faults/run.sh
interop/storage/logdirs/run.sh
interop/cluster/history/run.sh --nodes klamm,kafka,klamm,klamm --seconds 120 --seed 4
interop/clients/exactlyonce/run.sh --records 20000 --seconds 20
interop/protocol/answers/run.sh
