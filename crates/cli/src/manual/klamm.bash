# Completions of klamm for bash.
# shellcheck shell=bash

_klamm() {
    local line=${COMP_LINE:0:COMP_POINT} kind word before
    # Bash replaces only the part of a word after its last : or =.
    before=${line%"$2"}
    before=${before##*[[:space:]\'\"]}
    COMPREPLY=()
    {
        read -r kind
        while IFS=$'\t' read -r word _; do
            printf -v word %q "$word"
            COMPREPLY+=("${word#"$before"}")
        done
    } < <("${1/#\~/$HOME}" complete -- "$line" 2>/dev/null </dev/null)
    if [[ $kind == files ]]; then
        compopt -o default
    fi
}

complete -F _klamm klamm
