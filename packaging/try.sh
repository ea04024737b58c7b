#!/usr/bin/env bash
# Installs Klamm in every documented way, each into an empty directory, and sends a record through it.
#
#   packaging/try.sh                        all ways
#   packaging/try.sh archive debian         some of them
#
# Uses the packages in target/package (cargo xtask package). If there are none, it makes them from the release build.
source "$(dirname "${BASH_SOURCE[0]}")/../interop/lib/env.sh"

target=${CARGO_TARGET_DIR:-$repo/target}
work=$(mktemp -d --tmpdir klamm-install-XXXXXX)
nodes=()
containers=()
trap finish EXIT

finish() {
  local status=$?
  kill "${nodes[@]}" 2>/dev/null || true
  # unshare ends with its child. It cannot kill a child that has changed its user.
  local container
  for container in "${containers[@]}"; do
    pkill -KILL -P "$container" || true
  done
  wait
  ((status == 0)) || cat "$work/log" >&2 || true
  rm -rf "$work"
}

need_packages() {
  compgen -G "$target/package/klamm_*.deb" >/dev/null || (cd "$repo" && cargo xtask package release)
}

# free_ports N: prints N free ports.
free_ports() {
  python3 -c 'import socket, sys
sockets = [socket.create_server(("127.0.0.1", 0)) for _ in range(int(sys.argv[1]))]
print(*(s.getsockname()[1] for s in sockets))' "$1"
}

# round_trip KLAMM PORT: writes a record with the tools of that program and reads it.
round_trip() {
  local klamm=$1 server=localhost:$2 sent="hello $RANDOM" read
  for _ in {1..300}; do
    "$klamm" kafka-broker-api-versions --bootstrap-server "$server" >/dev/null 2>&1 && break
    sleep 0.1
  done
  echo "$sent" | "$klamm" kafka-console-producer --bootstrap-server "$server" --topic greetings
  read=$("$klamm" kafka-console-consumer --bootstrap-server "$server" --topic greetings --from-beginning \
    --max-messages 1 --timeout-ms 20000 2>/dev/null)
  [[ $read == "$sent" ]] || { echo "sent '$sent', read '$read'" >&2; exit 1; }
}

# serves KLAMM: starts a node for development with that program and sends a record through it.
serves() {
  local port
  port=$(free_ports 1)
  (cd "$work" && exec "$1" dev --ephemeral --port "$port" >>"$work/log" 2>&1) &
  nodes+=($!)
  round_trip "$1" "$port"
}

# configured FILE KLAMM DIR: starts a node with the sample configuration, free ports and its data in DIR, and sends a
# record through it.
configured() {
  local broker controller
  read -r broker controller < <(free_ports 2)
  sed -i "s/:9092/:$broker/; s/:9093/:$controller/; s|^log.dirs=.*|log.dirs=$3|" "$1"
  (exec "$2" serve --format "$1" >>"$work/log" 2>&1) &
  nodes+=($!)
  round_trip "$2" "$broker"
}

try_archive() {
  need_packages
  tar -xzf "$target"/package/klamm-*-linux-*.tar.gz -C "$work"
  [[ $("$work/klamm/bin/kafka-topics.sh" --version) == 4.4.0 ]]
  serves "$work/klamm/bin/klamm"
  configured "$work/klamm/config/server.properties" "$work/klamm/bin/klamm" "$work/data"
}

try_debian() {
  command -v dpkg >/dev/null || { echo "left out: dpkg is not installed"; return; }
  need_packages
  local root=$work/debian package
  package=$(echo "$target"/package/klamm_*.deb)
  if [[ $(id -u) == 0 ]]; then
    # The scripts run outside the root and leave this machine's users and services alone.
    mkdir -p "$root/var/lib/dpkg/updates" "$root/var/lib/dpkg/info"
    touch "$root/var/lib/dpkg/status"
    dpkg --root="$root" --force-script-chrootless --force-depends -i "$package"
    [[ $(dpkg --root="$root" -s klamm) == *"Status: install ok installed"* ]]
  else
    dpkg -x "$package" "$root"
  fi
  [[ $(readlink "$root/usr/bin/klamm") == /opt/klamm/bin/klamm ]]
  if command -v systemd-analyze >/dev/null; then
    sed "s|=/opt/klamm/bin|=$root/opt/klamm/bin|" "$root/usr/lib/systemd/system/klamm.service" >"$work/klamm.service"
    systemd-analyze verify "$work/klamm.service"
  fi
  configured "$root/etc/klamm/server.properties" "$root/opt/klamm/bin/klamm" "$work/debian-data"
}

# Runs the steps of the Containerfile in a directory, with this system's /usr instead of the base image and its packages.
try_container() {
  if ! unshare --mount --pid --fork true 2>/dev/null; then
    echo "left out: no mount namespace here"
    return
  fi
  need_packages
  local file=$repo/packaging/container/Containerfile root=$work/image host broker controller
  mkdir -p "$root"/{dev,etc,home,opt,proc,tmp,usr,var/lib}
  chmod 1777 "$root/tmp"
  cp -a /bin /sbin /lib* "$root" 2>/dev/null
  # Users as in the base image, not those of this machine.
  echo 'root:x:0:0:root:/root:/bin/sh' >"$root/etc/passwd"
  echo 'root:x:0:' >"$root/etc/group"
  touch "$root/etc/shadow"
  cp /etc/{nsswitch.conf,hosts} "$root/etc"
  # The pattern of ADD must match the archive.
  find "$target/package" -name "$(sed -n 's/^ADD \(.*\) .*/\1/p' "$file")" -exec tar -xzf {} -C "$root/opt" \;
  read -r host broker controller < <(free_ports 3)
  cat >"$work/container.sh" <<END
mount --rbind /usr '$root/usr' && mount --rbind /dev '$root/dev'
mount -t tmpfs none '$root/usr/local'
chroot '$root' $(sed -n 's/^RUN //p' "$file" | tail -n 1)
exec chroot --userspec="\$(sed -n 's/^appuser:[^:]*:\([0-9]*:[0-9]*\):.*/\1/p' '$root/etc/passwd')" '$root' \
  env -i PATH=/usr/bin:/bin $(sed -n 's/^CMD \["\(.*\)"\]/\1/p' "$file") KAFKA_NODE_ID=1 \
  KAFKA_PROCESS_ROLES=broker,controller KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER \
  KAFKA_LISTENERS=HOST://:$host,PLAINTEXT://:$broker,CONTROLLER://:$controller \
  KAFKA_ADVERTISED_LISTENERS=HOST://localhost:$host,PLAINTEXT://localhost:$broker \
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT \
  KAFKA_CONTROLLER_QUORUM_VOTERS=1@localhost:$controller KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=1 \
  KAFKA_LOG_DIRS=/var/lib/kafka/data
END
  unshare --mount --pid --fork --kill-child sh -e "$work/container.sh" >>"$work/log" 2>&1 &
  containers+=($!)
  round_trip "$root/opt/kafka/bin/klamm" "$host"
}

# Reuses the release build. The documented profile is that of the packages: `cargo xtask package` builds it.
try_path() {
  CARGO_TARGET_DIR=$target cargo install --quiet --locked --path "$repo" --root "$work/path"
  serves "$work/path/bin/klamm"
}

# Built without optimisation, because only the git address differs from try_path.
try_git() {
  local clone=$target/package/klamm.git
  rm -rf "$clone"
  git clone --quiet --bare --depth 1 "file://$repo" "$clone"
  CARGO_TARGET_DIR=$target cargo install --quiet --locked --debug --git "file://$clone" --root "$work/git" klamm
  serves "$work/git/bin/klamm"
}

ways=("$@")
((${#ways[@]})) || ways=(archive debian container path git)
for way in "${ways[@]}"; do
  echo "== $way"
  "try_$way"
done
