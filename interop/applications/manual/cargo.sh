#!/usr/bin/env bash
# Replaces cargo on the pages, which run outside the checkout.
if [[ ${1:-} != example ]]; then
  echo "the suite supports only: cargo example NAME [-- ARGUMENT...]" >&2
  exit 2
fi
example=$(dirname "$0")/examples/$2
shift 2
[[ ${1:-} != -- ]] || shift
exec "$example" "$@"
