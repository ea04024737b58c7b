# Completions of klamm for fish.

function __klamm_complete
    set -l program (commandline --current-process --tokenize)[1]
    set -l line (commandline --current-process --cut-at-cursor | string collect)
    set -l lines ($program complete -- "$line" 2>/dev/null </dev/null)
    if test "$lines[1]" = files
        set -l token (commandline --current-token --cut-at-cursor)
        set -l flag (string match --regex -- '^--[^=]*=' "$token")
        __fish_complete_path (string replace --regex -- '^--[^=]*=' '' "$token") | string replace --regex -- '^' "$flag"
    else
        string join \n -- $lines[2..]
    end
end

complete --command klamm --no-files --arguments '(__klamm_complete)'
