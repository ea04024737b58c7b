# Sourced after lib/env.sh: builds the programs of the folder `programs`, as an application of klamm-client would be built.
# shellcheck shell=bash disable=SC2154

# Exports RUST_PROGRAMS, the folder of the executables. RUST_PROFILE=dev builds them faster.
need_rust_programs() {
  command -v cargo >/dev/null || cannot_run "cargo is not installed"
  local profile=${RUST_PROFILE:-release} target project code=0
  target=$(realpath -m "${CARGO_TARGET_DIR:-$INTEROP_WORK/rustclient/target}")
  project=$(mktemp -d -t klamm-rust-programs-XXXXXX)
  # With the times of the files, cargo finds its earlier results.
  cp -a "$interop/clients/rustclient/programs/src" "$repo/Cargo.lock" "$project"
  sed "s|\.\./\.\./\.\./\.\./crates|$repo/crates|" "$interop/clients/rustclient/programs/Cargo.toml" >"$project/Cargo.toml"
  (cd "$project" && cargo build --quiet --profile "$profile" --target-dir "$target") || code=$?
  rm -rf "$project"
  export RUST_PROGRAMS=$target/${profile/#dev/debug}
  return $code
}
