#!/bin/sh
# Checks that a built program has the expected version, runs a chat on loopback, and can restore its backup.
#
#   usage: deploy/smoke-test.sh PROGRAM VERSION [PORT]
set -eu
program=$1
[ "$("$program" version)" = "roundtable $2" ] || { echo "$program does not have version $2" >&2 && exit 1; }

temp=$(mktemp -d)
trap 'kill -KILL "$(cat "$temp/chat/server.pid")" || true; rm -rf "$temp"' EXIT
export ROUNDTABLE_CONNECT="127.0.0.1:${3:-7001}" ROUNDTABLE_KEY_FILE="$temp/chat/cluster.key"
"$program" init --dir "$temp/chat" --listen "$ROUNDTABLE_CONNECT" --advertise "$ROUNDTABLE_CONNECT" --backup-to "$temp/backups" >/dev/null
token=$("$program" user add smoke --bot)
echo hello | ROUNDTABLE_PASSWORD=$token "$program" client --name smoke
"$program" backups now
"$program" backups try "$temp/backups" >"$temp/report"
grep -x 'messages: 1' "$temp/report"
