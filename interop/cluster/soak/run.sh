#!/usr/bin/env bash
# An hour of mixed load; see soak.py. `run.sh --smoke` tries it for half a minute.
source "$(dirname "$0")/../../lib/env.sh"
need_python
need_klamm
need_kcat
# Klamm's own client is tested too, with its example group_load, which is built unless GROUP_LOAD names it.
GROUP_LOAD=${GROUP_LOAD:-$(cargo_example klamm-client-core group_load)}
export GROUP_LOAD
python "$interop/cluster/soak/soak.py" "$@"
