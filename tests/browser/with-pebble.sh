#!/usr/bin/env bash
# Runs a command of these tests with three host names and public certificates for them, which certbot has got from pebble.
# The names lead to loopback only for that command: it has a mount namespace with its own /etc/hosts.
set -euo pipefail
export HOSTS='n1.chat.test n2.chat.test n3.chat.test'
CERTIFICATES=$(mktemp -d)
export CERTIFICATES
trap 'rm -rf "$CERTIFICATES"' EXIT

read -ra names <<<"$HOSTS"
"$(dirname "$0")/../../scripts/pebble-certificates.sh" "$CERTIFICATES" "${names[@]}"
printf '127.0.0.1 localhost\n127.0.0.2 %s\n127.0.0.3 %s\n127.0.0.4 %s\n' "${names[@]}" >"$CERTIFICATES/hosts"
# shellcheck disable=SC2016 # The inner shell expands them.
unshare --map-root-user --mount sh -c 'mount --bind "$CERTIFICATES/hosts" /etc/hosts && exec "$@"' sh "$@"
