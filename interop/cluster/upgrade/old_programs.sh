# Builds the programs of an earlier commit. run.sh sources this file after lib/env.sh.
# shellcheck shell=bash

old_commit=541e9b714d02803ba57d9663661ae80ace2214ce
old_folder=$INTEROP_WORK/upgrade/$old_commit

# Exports KLAMM_OLD_BIN and KLAMM_OLD_CONNECT_BIN, and builds the programs for those that are not set.
need_old_programs() {
  local programs=()
  [[ -n ${KLAMM_OLD_BIN:-} ]] || programs+=(klamm)
  [[ -n ${KLAMM_OLD_CONNECT_BIN:-} ]] || programs+=(klamm-connect)
  alone build_old_programs "${programs[@]}"
  export KLAMM_OLD_BIN=${KLAMM_OLD_BIN:-$old_folder/klamm}
  export KLAMM_OLD_CONNECT_BIN=${KLAMM_OLD_CONNECT_BIN:-$old_folder/klamm-connect}
}

# build_old_programs PROGRAM...: builds those that are missing, without optimisation. One build for both compiles their
# common crates once. Only the programs are kept, because the rest takes gigabytes.
build_old_programs() {
  local program missing=() source=$old_folder/source
  for program in "$@"; do
    [[ -x $old_folder/$program ]] || missing+=("$program")
  done
  ((${#missing[@]})) || return 0
  unpack_old_source "$source"
  source=$(realpath "$source")
  local options=(--locked --manifest-path "$source/Cargo.toml" --config "$source/.cargo/config.toml")
  # A release has no debug assertions either, and one that fails in an earlier commit cannot be corrected.
  options+=(--config profile.dev.debug-assertions=false)
  # Cargo reads the configuration of every folder above the current one, which would include that of the present code.
  (cd / && cargo build "${options[@]}" --target-dir "$source/target" "${missing[@]/#/--package=}")
  for program in "${missing[@]}"; do
    mv "$source/target/debug/$program" "$old_folder/$program"
  done
  rm -rf "$source"
}

# The files get the time of the commit, so an interrupted build continues where it was.
unpack_old_source() {
  git -C "${repo:?}" cat-file -e "$old_commit^{commit}" 2>/dev/null ||
    cannot_run "this clone lacks commit $old_commit: run git fetch --unshallow, or set KLAMM_OLD_BIN and KLAMM_OLD_CONNECT_BIN"
  mkdir -p "$1"
  git -C "$repo" archive "$old_commit" | tar -x -C "$1"
}
