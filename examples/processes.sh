# Sourced by the scripts of examples: starts processes, and stops them when the script ends.
# shellcheck shell=bash

# Maximum number of seconds for a start.
patience=300

fail() {
  echo "$*" >&2
  exit 1
}

logs=$(mktemp -d) data=$(mktemp -d)
names=() processes=()

# In the reverse order, so that the consumers can leave their group.
stop_all() {
  local at
  for ((at = ${#processes[@]} - 1; at >= 0; at--)); do
    kill "${processes[at]}" 2>/dev/null || true
    wait "${processes[at]}" 2>/dev/null || true
  done
  rm -rf "$logs" "$data"
}
trap stop_all EXIT
trap 'exit 130' INT TERM HUP

# start NAME COMMAND...: in a process group of its own, so that Ctrl-C reaches only this script.
start() {
  set -m
  "${@:2}" >"$logs/$1" 2>&1 </dev/null &
  set +m
  names+=("$1") processes+=($!)
}

# wait_for NAME COMMAND...: repeats the command until it succeeds. NAME is the process whose log explains a timeout.
wait_for() {
  local end=$((SECONDS + patience)) at
  until "${@:2}" 2>/dev/null; do
    for at in "${!processes[@]}"; do
      kill -0 "${processes[at]}" 2>/dev/null || fail "$(tail -n 20 "$logs/${names[at]}")"$'\n'"${names[at]} has ended"
    done
    ((SECONDS < end)) || fail "$(tail -n 3 "$logs/$1" "$logs"/consumer* 2>/dev/null)"$'\n'"no result of $1 within $patience s${advice:-}"
    sleep 0.3
  done
}

# address NAME TEXT: what follows the text in the output of the process.
address() {
  wait_for "$1" grep -q "$2" "$logs/$1"
  sed -n "s/.*$2\([^ ]*\).*/\1/p" "$logs/$1" | head -n 1
}
