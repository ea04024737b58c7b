#!/usr/bin/env bash
# sarama's own test of quotas; see suite.py.
source "$(dirname "$0")/../../lib/env.sh"

export GOMODCACHE=$INTEROP_WORK/go/mod GOCACHE=$INTEROP_WORK/go/cache GOFLAGS=-modcacherw
export SARAMA_TESTS=$INTEROP_WORK/sarama/functional.test

# The version is that of the client in `clients`; its module has its tests. A copy gets another TestMain.
build() {
  command -v go >/dev/null || cannot_run "Go is not installed"
  local module copy=$INTEROP_WORK/sarama/module
  module=$(cd "$interop/clients/matrix/go" && fetch go mod download && go list -m -f '{{.Dir}}' github.com/IBM/sarama)
  rm -rf "$copy"
  mkdir -p "$copy"
  cp -r --no-preserve=mode "$module/." "$copy"
  sed -i 's/^func TestMain(/func mainWithDocker(/' "$copy/functional_test.go"
  cp "$interop/clients/sarama/running_test.go" "$copy"
  (cd "$copy" && fetch go mod download &&
    go test -c -vet=off -gcflags='-N -l' -tags functional -o "$SARAMA_TESTS" .)
}

need_python
alone build
if [[ " $* " == *" --kafka "* ]]; then
  need_kafka_broker
else
  need_klamm
fi
python "$interop/clients/sarama/suite.py" "$@"
