#!/usr/bin/env bash
# Builds the image as an OCI archive, without a container engine and without root.
#
#   packaging/container/build.sh [FOLDER]     FOLDER has the release archive and gets klamm-image.tar; default: target/package
#
# It needs Debian or Ubuntu with fakeroot: the C library, the shells, the CA certificates and the time zones are packages of this
# system's release, so they fit a program that was built here.
set -euo pipefail

folder=$(realpath "${1:-$(dirname "$0")/../../target/package}")
archives=("$folder"/klamm-*-linux-*.tar.gz)
[[ -f ${archives[0]} ]] || { echo "$folder has no release archive: run cargo xtask package" >&2; exit 1; }
for program in apt-get dpkg fakeroot; do
  command -v "$program" >/dev/null || { echo "$program is not installed" >&2; exit 1; }
done
version=$(basename "${archives[0]}" | cut -d- -f2)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
root=$work/root

# Unpacks packages, and lists them where scanners for vulnerabilities look.
unpack_system() {
  local options=(-qq -o Dir::State::lists="$work/lists" -o Dir::Cache="$work" -o Debug::NoLocking=1 -o APT::Sandbox::User=) package name
  mkdir -p "$work"/{lists,archives}/partial "$root"/{dev,etc/ssl/certs,opt,proc,sys,tmp,var/lib/dpkg/status.d}
  for name in bin lib lib64 sbin; do
    mkdir -p "$root/usr/$name"
    ln -s "usr/$name" "$root/$name"
  done
  apt-get "${options[@]}" update
  (cd "$work" && apt-get "${options[@]}" download libc6 libgcc-s1 libtinfo6 bash busybox ca-certificates tzdata)
  for package in "$work"/*.deb; do
    dpkg --fsys-tarfile "$package" | tar -x --keep-directory-symlink -C "$root" --exclude=./usr/share/{locale,man,info} --exclude=gconv
    dpkg --field "$package" >"$root/var/lib/dpkg/status.d/$(dpkg --field "$package" Package)"
  done
  for name in $("$root/bin/busybox" --list); do
    [[ -e $root/bin/$name ]] || ln -s busybox "$root/bin/$name"
  done
  awk 1 "$root"/usr/share/ca-certificates/mozilla/*.crt >"$root/etc/ssl/certs/ca-certificates.crt"
  cp -L /etc/os-release "$root/etc"
  echo 'root:x:0:0::/:/bin/sh' >"$root/etc/passwd"
  echo 'root:x:0:' >"$root/etc/group"
  chmod 1777 "$root/tmp"
}

# blob FILE TYPE: moves a file into the archive, and prints its descriptor without the closing brace.
blob() {
  local digest size
  digest=$(sha256sum <"$1" | cut -d' ' -f1)
  size=$(stat --format=%s "$1")
  mv "$1" "$work/image/blobs/sha256/$digest"
  echo "{\"mediaType\": \"application/vnd.oci.image.$2\", \"digest\": \"sha256:$digest\", \"size\": $size"
}

# The place in the archive of the blob with this descriptor.
place() {
  [[ $1 =~ sha256:([0-9a-f]+) ]] && echo "blobs/sha256/${BASH_REMATCH[1]}"
}

umask 022
unpack_system
tar -xzf "${archives[0]}" -C "$root/opt"
# shellcheck disable=SC2016
fakeroot sh -ec '"$1/opt/klamm/container/install" "$1"; tar --sort=name --numeric-owner --mtime=@0 -cf "$2" -C "$1" .' - "$root" "$work/layer"

mkdir -p "$work/image/blobs/sha256"
cat >"$work/config" <<END
{"architecture": "$(dpkg --print-architecture)", "os": "linux",
 "rootfs": {"type": "layers", "diff_ids": ["sha256:$(sha256sum <"$work/layer" | cut -d' ' -f1)"]},
 "config": {"User": "1000:1000", "Cmd": ["/etc/kafka/docker/run"], "ExposedPorts": {"9092/tcp": {}},
  "Env": ["PATH=/usr/local/bin:/usr/bin:/bin:/opt/kafka/bin", "KLAMM_STATUS_FILE=/dev/shm/klamm-status"],
  "Volumes": {"/etc/kafka/secrets": {}, "/var/lib/kafka/data": {}, "/mnt/shared/config": {}},
  "Healthcheck": {"Test": ["CMD", "/opt/klamm/container/health"], "Interval": 5000000000, "StartPeriod": 300000000000},
  "Labels": {"org.opencontainers.image.title": "Klamm", "org.opencontainers.image.version": "$version"}}}
END
gzip -n "$work/layer"
config=$(blob "$work/config" config.v1+json)
layer=$(blob "$work/layer.gz" layer.v1.tar+gzip)
echo "{\"schemaVersion\": 2, \"mediaType\": \"application/vnd.oci.image.manifest.v1+json\", \"config\": $config}, \"layers\": [$layer}]}" >"$work/manifest"
manifest=$(blob "$work/manifest" manifest.v1+json)
cat >"$work/image/index.json" <<END
{"schemaVersion": 2, "manifests": [$manifest,
 "annotations": {"org.opencontainers.image.ref.name": "$version", "io.containerd.image.name": "docker.io/library/klamm:$version"}}]}
END
echo '{"imageLayoutVersion": "1.0.0"}' >"$work/image/oci-layout"
# For `docker load`.
echo "[{\"Config\": \"$(place "$config")\", \"RepoTags\": [\"klamm:$version\"], \"Layers\": [\"$(place "$layer")\"]}]" >"$work/image/manifest.json"
tar --sort=name --owner=0 --group=0 --numeric-owner --mtime=@0 -cf "$folder/klamm-image.tar" -C "$work/image" blobs index.json manifest.json oci-layout
echo "$folder/klamm-image.tar"
