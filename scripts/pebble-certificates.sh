#!/usr/bin/env bash
# Gets certificates as docs/operate/certificates.md says, with certbot and the package's deploy hook, but from pebble, an ACME server for tests.
# Nothing leaves loopback. Leaves DIR/NAME/fullchain.pem and privkey.pem for each NAME, and their authority in DIR/root.pem.
# With --stay it prints "issued", and then "renewed" for each line of its input, after `certbot renew`.
# Needs Debian's packages certbot, pebble, openssl and curl.
#
#   usage: scripts/pebble-certificates.sh [--stay] DIR NAME...
set -euo pipefail
stay=false
if [ "${1:-}" = --stay ]; then stay=true && shift; fi
if [ $# -lt 2 ]; then
    echo "usage: $0 [--stay] DIR NAME..." >&2
    exit 2
fi
for tool in certbot pebble pebble-challtestsrv openssl curl; do
    command -v $tool >/dev/null || { echo "$0: $tool is missing: apt-get install certbot pebble openssl curl" >&2 && exit 1; }
done
hook=$(realpath "$(dirname "$0")/../deploy/debian/certbot-hook")
mkdir -p "$1"
out=$(realpath "$1")
shift
work=$(mktemp -d)
started=()

clean_up() {
    local code=$?
    [ $code = 0 ] || tail -n 20 "$work"/*.log >&2
    kill "${started[@]}" 2>/dev/null || true
    wait
    rm -rf "$work"
}
trap clean_up EXIT

read -r acme management dns dns_management challenge < <(python3 -c '
import socket
print(*[free.getsockname()[1] for free in [socket.create_server(("127.0.0.1", 0)) for _ in range(5)]])')
export no_proxy=127.0.0.1 REQUESTS_CA_BUNDLE=$work/pebble.pem

openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=pebble -addext subjectAltName=IP:127.0.0.1 \
    -keyout "$work/pebble.key" -out "$work/pebble.pem" 2>"$work/openssl.log"
cat >"$work/pebble.json" <<END
{"pebble": {"listenAddress": "127.0.0.1:$acme", "managementListenAddress": "127.0.0.1:$management",
  "certificate": "$work/pebble.pem", "privateKey": "$work/pebble.key", "httpPort": $challenge, "tlsPort": $challenge}}
END
# Only its name server, for which every name is 127.0.0.1. certbot itself answers the challenges.
pebble-challtestsrv -dns01 "127.0.0.1:$dns" -management "127.0.0.1:$dns_management" -defaultIPv6 '' \
    -http01 '' -https01 '' -tlsalpn01 '' >"$work/dns.log" 2>&1 </dev/null &
started+=($!)
PEBBLE_VA_NOSLEEP=1 PEBBLE_WFE_NONCEREJECT=0 \
    pebble -config "$work/pebble.json" -dnsserver "127.0.0.1:$dns" >"$work/pebble.log" 2>&1 </dev/null &
started+=($!)
curl --silent --show-error --fail --retry 60 --retry-delay 1 --retry-connrefused --cacert "$work/pebble.pem" \
    --output "$out/root.pem" "https://127.0.0.1:$management/roots/0" 2>"$work/curl.log"

ask_pebble() {
    certbot "$@" --non-interactive --server "https://127.0.0.1:$acme/dir" \
        --config-dir "$work/config" --work-dir "$work/work" --logs-dir "$work/logs" >>"$work/certbot.log" 2>&1 </dev/null
}

for name in "$@"; do
    ask_pebble certonly --standalone --agree-tos --register-unsafely-without-email --domain "$name" \
        --http-01-address 127.0.0.1 --http-01-port "$challenge" --deploy-hook "$hook ${out@Q}/${name@Q} $(id -g)"
    # certbot succeeds even if its hook fails.
    test -s "$out/$name/fullchain.pem"
done

if $stay; then
    echo issued
    while read -r _; do
        ask_pebble renew --force-renewal --no-random-sleep-on-renew
        echo renewed
    done
fi
