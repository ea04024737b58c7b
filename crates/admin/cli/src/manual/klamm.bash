# Completions of klamm for bash.
# shellcheck shell=bash

_klamm() {
    local line=${COMP_LINE:0:COMP_POINT} kind word before quote
    # Bash replaces only the part of a word after its last : or =.
    before=${line%"$2"}
    quote=${before: -1}
    before=${before##*[[:space:]\'\"]}
    COMPREPLY=()
    {
        read -r kind
        while IFS=$'\t' read -r word _; do
            case $quote in
                \') word=${word//\'/\'\\\'\'} ;;
                \") [[ $word != *[\"\$\`\\!]* ]] || continue ;;
                *) printf -v word %q "$word" ;;
            esac
            COMPREPLY+=("${word#"$before"}")
        done
    } < <("${1/#\~/$HOME}" complete -- "$line" 2>/dev/null </dev/null)
    if [[ $kind == files ]]; then
        compopt -o default
    fi
}

complete -F _klamm klamm
