#!/usr/bin/env bash
# GSSAPI with a KDC of MIT Kerberos; see kerberos.py. Builds Klamm with the feature gssapi, unless KLAMM_GSSAPI_BIN names
# such a build.
source "$(dirname "$0")/../../lib/env.sh"

export PATH=$PATH:/usr/sbin
for program in krb5kdc kadmin.local kinit; do
  command -v "$program" >/dev/null ||
    cannot_run "$program is missing: install krb5-kdc, krb5-admin-server, krb5-user and libsasl2-modules-gssapi-mit"
done
need_python
need_kcat
need_kafka_tools
need_kafka_broker
if [[ -z ${KLAMM_GSSAPI_BIN:-} ]]; then
  # A copy, because other builds replace the file.
  KLAMM_GSSAPI_BIN=$INTEROP_WORK/klamm-gssapi
  # With the whole workspace and an example, the features are those of `cargo test --workspace`. So after the tests only the
  # crates that depend on klamm-gssapi are built again.
  (cd "$repo" && cargo build --workspace --features gssapi --bin klamm --example group_load &&
    cp "${CARGO_TARGET_DIR:-target}/debug/klamm" "$KLAMM_GSSAPI_BIN")
fi
KLAMM_BIN=$KLAMM_GSSAPI_BIN python "$interop/security/kerberos/kerberos.py" "$@"
