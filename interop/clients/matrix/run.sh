#!/usr/bin/env bash
# The clients of the world in groups; see clients.py.
source "$(dirname "$0")/../../lib/env.sh"
source "$(dirname "$0")/build.sh"

need_client_programs
need_kcat
need_klamm
python "$interop/clients/matrix/clients.py" "$@"
