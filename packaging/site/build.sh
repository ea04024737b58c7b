#!/usr/bin/env bash
# Builds the manual as a static site with search, and checks its links.
#
#   build.sh [EMPTY_FOLDER]    by default it replaces target/site; open index.html in a browser
#
# KLAMM_SOURCE_URL is the address under which the repository's files can be browsed. Without it, the site names
# source files instead of linking to them.
source "$(dirname "$0")/../../interop/lib/env.sh"
here=$repo/packaging/site
site=$(realpath -m "${1:-${CARGO_TARGET_DIR:-$repo/target}/site}")

# mdBook empties the folder first.
if [[ $# -gt 0 && -n $(ls -A "$site" 2>/dev/null) ]]; then
  echo "$site is not empty" >&2
  exit 1
fi

need_conda site mdbook=0.5.2 lychee=0.23.0
need_venv site-python "$here/requirements.txt"
book=$(mktemp -d)
trap 'rm -rf "$book"' EXIT

cp "$here"/{book.toml,manual.css,copy.js,tables.js} "$book"
mkdir "$book/theme"
cp "$repo/crates/services/console/web/favicon.svg" "$book/theme/favicon.svg"
"$INTEROP_WORK/site-python/bin/python" "$here/stage.py" "$book/src"

# A warning means that something is missing on a page, such as a <placeholder> that was taken for HTML.
if ! warnings=$(MDBOOK_LOG=warn mdbook build "$book" --dest-dir "$site" 2>&1) || [[ -n $warnings ]]; then
  echo "$warnings" >&2
  exit 1
fi
lychee --offline --include-fragments --no-progress --root-dir "$site" "$site/**/*.html"
echo "The site is in $site/index.html"
