#!/usr/bin/env bash
# Builds the Dockerfile around a program that is already compiled for Debian 12, for tests and for a release.
#
#   usage: deploy/image.sh PROGRAM TAG
#
# The image that compiles is replaced by one whose `cargo` hands over PROGRAM. Where no registry is in reach, Debian's `debootstrap`
# (as root) makes the base image, which stays for the next time.
set -euo pipefail
program=$(realpath "${1:?usage: deploy/image.sh PROGRAM TAG}")
tag=${2:?usage: deploy/image.sh PROGRAM TAG}
cd "$(dirname "$0")/.."
base=$(sed -n 's/^ARG BASE_IMAGE=//p' deploy/Dockerfile)
compiler=roundtable-compiler-$$
temp=$(mktemp -d)

clean_up() {
    docker rmi --force "$compiler" || true
    docker image prune --force --filter "label=$compiler" || true
    rm -rf "$temp"
} >/dev/null 2>&1
trap clean_up EXIT

if ! docker image inspect "$base" >/dev/null 2>&1 && ! timeout 120 docker pull --quiet "$base"; then
    echo "no registry is in reach: debootstrap makes $base"
    debootstrap --variant=minbase --include=ca-certificates bookworm "$temp/base"
    # What the slim image leaves out, too.
    rm -rf "$temp"/base/var/cache/apt/* "$temp"/base/var/lib/apt/lists/* "$temp"/base/usr/share/{doc,man,info,locale}
    tar --directory "$temp/base" --create . | docker import - "$base"
    rm -rf "$temp/base"
fi

cp "$program" "$temp/roundtable"
cat >"$temp/cargo" <<'CARGO'
#!/bin/sh
set -eu
[ "$*" = "build --profile dist --locked --bin roundtable" ] && [ -f Cargo.lock ] && [ -f src/main.rs ]
mkdir -p target/dist
cp /roundtable target/dist/
CARGO
chmod 755 "$temp"/*
# Layers that were built on it have its label, too.
printf 'FROM %s\nLABEL %s=yes\nCOPY cargo /usr/local/bin/\nCOPY roundtable /\n' "$base" "$compiler" >"$temp/Dockerfile"
docker build --tag "$compiler" "$temp"
docker build --file deploy/Dockerfile --build-arg "RUST_IMAGE=$compiler" --tag "$tag" .
