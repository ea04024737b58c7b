#!/usr/bin/env bash
# Compares Klamm's console producer and consumer, and programs that use klamm-client, with Kafka's tools while
# brokers fail; see failover.py.
source "$(dirname "$0")/../../lib/env.sh"
source "$(dirname "$0")/../rustclient/build.sh"
need_python
need_klamm
need_kafka_tools
need_kafka_broker
need_rust_programs
# In a separate mount namespace the suite has its own /etc/hosts, and name resolution uses nothing else.
own=(unshare --mount)
[[ $(id -u) == 0 ]] || own=(unshare --user --map-root-user --mount)
home=$(mktemp -d -t klamm-failover-XXXXXX)
trap 'rm -rf "$home"' EXIT
echo "127.0.0.1 localhost" >"$home/hosts"
echo "hosts: files" >"$home/nsswitch.conf"
echo "nameserver 127.0.0.1" >"$home/resolv.conf"
# shellcheck disable=SC2016
bind='for file in hosts nsswitch.conf resolv.conf; do mount --bind "$0/$file" "/etc/$file" || exit; done; exec "$@"'
"${own[@]}" bash -c "$bind" "$home" true 2>/dev/null || forbidden "this machine does not allow mounting over /etc/hosts"
"${own[@]}" bash -c "$bind" "$home" "$INTEROP_WORK/venv/bin/python" "$interop/clients/failover/failover.py" --home "$home" "$@"
