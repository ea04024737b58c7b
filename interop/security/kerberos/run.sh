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
  (cd "$repo" && cargo build --features gssapi && cp "${CARGO_TARGET_DIR:-target}/debug/klamm" "$KLAMM_GSSAPI_BIN")
fi
KLAMM_BIN=$KLAMM_GSSAPI_BIN python "$interop/security/kerberos/kerberos.py" "$@"
