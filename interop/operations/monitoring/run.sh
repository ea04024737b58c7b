#!/usr/bin/env bash
# The alert rules and the dashboard, judged by Prometheus; see monitoring.py.
source "$(dirname "$0")/../../lib/env.sh"
need_python
need_klamm
programs=$INTEROP_WORK/prometheus

# Debian's packages are only unpacked, because their installation starts a service. Newer releases have promtool in its own package.
unpack() (
  mkdir -p "$programs/lists/partial" && cd "$programs" || exit
  options=(-qq -o Dir::State::lists="$PWD/lists" -o Dir::Cache="$PWD" -o Debug::NoLocking=1 -o APT::Sandbox::User=)
  fetch apt-get "${options[@]}" update
  fetch apt-get "${options[@]}" download '?or(?exact-name(prometheus),?exact-name(promtool))'
  for package in *.deb; do dpkg -x "$package" .; done
)

export PATH=$programs/usr/bin:$PATH MONITORING=$repo/packaging/helm/klamm/monitoring
[[ -x $programs/usr/bin/promtool ]] || alone unpack
python "$interop/operations/monitoring/monitoring.py"
