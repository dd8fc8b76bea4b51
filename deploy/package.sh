#!/bin/sh
# Builds the Debian package for this machine's processor, and an archive of the same files, in target/package. Needs cargo-deb.
#
#   usage: deploy/package.sh [PROFILE]          BUILD=true packs the program that is built already
set -eu
cd "$(dirname "$0")/.."
profile=${1:-dist}
program=${CARGO_TARGET_DIR:-target}/$profile/roundtable

${BUILD:-cargo build --locked} --profile "$profile" --bin roundtable
rm -rf target/package target/assets
"$program" manpages target/assets/man
for shell in bash fish zsh; do "$program" completions $shell >target/assets/$shell; done
cargo deb --no-build --profile "$profile" --locked --strip --package roundtable --output target/package/

version=$("$program" version | cut -d ' ' -f 2)
cd target/package
archive=roundtable-$version-linux-$(dpkg-deb --field roundtable_*.deb Architecture).tar
dpkg-deb --fsys-tarfile roundtable_*.deb >"$archive"
gzip --no-name "$archive"
sha256sum roundtable_*.deb "$archive.gz" >SHA256SUMS
