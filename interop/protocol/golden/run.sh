#!/usr/bin/env bash
# Generates the golden bytes with Kafka's own classes and compares them with data/.
#
#   run.sh            compare
#   run.sh --update   replace data/
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
jars=$("$here/fetch.sh")
work=$(dirname "$jars")/golden
rm -rf "$work"
mkdir -p "$work/classes"

javac -Xlint:all,-classfile,-processing -Werror -cp "$jars/*" -d "$work/classes" "$here"/src/*.java
java -cp "$work/classes:$jars/*" Golden "$jars" "$work/data"
java -cp "$work/classes:$jars/*" Patterns "$here/data/patterns.txt" "$work/patterns.txt"

if [[ ${1:-} == --update ]]; then
  rm -f "$here"/data/*.gz
  for file in "$work"/data/*.jsonl; do
    gzip -9nc "$file" >"$here/data/$(basename "$file").gz"
  done
  cp "$work/patterns.txt" "$here/data"
  exit
fi

failed=0
kept=$(cd "$here/data" && printf '%s\n' ./*.gz)
made=$(cd "$work/data" && printf '%s.gz\n' ./*.jsonl)
[[ $kept == "$made" ]] || { echo "golden: data/ has other files than Kafka's classes generate" >&2; failed=1; }
for file in "$work"/data/*.jsonl; do
  name=$(basename "$file")
  gzip -dc "$here/data/$name.gz" | cmp - "$file" || { echo "golden: data/$name.gz differs from what Kafka's classes generate" >&2; failed=1; }
  echo "golden: $(wc -l <"$file") lines of $name"
done
cmp "$here/data/patterns.txt" "$work/patterns.txt" || { echo "golden: re2j answers otherwise than data/patterns.txt" >&2; failed=1; }
exit $failed
