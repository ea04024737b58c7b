#compdef klamm
# Completions of klamm for zsh.

_klamm() {
    local -a lines candidates
    local line
    lines=("${(@f)$(${(Q)~words[1]} complete -- "${words[1,CURRENT-1]} $QIPREFIX$PREFIX" 2>/dev/null </dev/null)}")
    if [[ $lines[1] == files ]]; then
        compset -P '--*='
        _files
        return
    fi
    for line in "${(@)lines[2,-1]}"; do
        candidates+=("${${${${line%%$'\t'*}//\\/\\\\}//:/\\:}}${${line#*$'\t'}:+:${line#*$'\t'}}")
    done
    _describe klamm candidates
}

if [[ $funcstack[1] == _klamm ]]; then
    _klamm "$@"
else
    compdef _klamm klamm
fi
