#!/usr/bin/env bash
# The example wikimedia with a real OpenSearch, while its parts are killed; see course.py.
source "$(dirname "$0")/../../lib/env.sh"
export OPENSEARCH_PREFIX=$INTEROP_WORK/opensearch

install_opensearch() {
  fetch "$repo/examples/wikimedia/opensearch.sh" install "$OPENSEARCH_PREFIX"
}

if [[ ! -e $OPENSEARCH_PREFIX/.installed ]]; then
  command -v micromamba >/dev/null || cannot_run "micromamba is not installed; it installs OpenSearch from conda-forge"
  alone install_opensearch
fi
command -v openssl >/dev/null || cannot_run "openssl is not installed"
((EUID != 0)) || command -v setpriv >/dev/null || cannot_run "setpriv is not installed; OpenSearch does not run as root"
need_python
need_klamm
EXAMPLE=${EXAMPLE:-$(cargo_example klamm wikimedia)}
export EXAMPLE
python "$interop/applications/course/course.py" "$@"
