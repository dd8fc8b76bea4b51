#!/bin/sh
# Runs three nodes until ctrl-c, and prefixes each line of their logs with the node's name.
#
#   usage: cluster.sh PROGRAM PORT1 PORT2 PORT3 [OPTION...]
#
# The hints name the targets of make: $CLIENT_TARGET, and $NODE_TARGET with the node's number.
set -eu

program=$1 ports="$2 $3 $4"
shift 4
temp=$(mktemp -d)
nodes='' started='' number=0

stop() {
    trap '' INT TERM HUP
    # TERM, because the background jobs of a script ignore ctrl-c.
    for pid in $nodes; do kill -TERM "$pid" 2>/dev/null || true; done
    wait
    rm -rf "$temp"
}
trap stop EXIT
trap 'exit 0' INT TERM HUP

# Copies the log of node $1 to the output, and leaves a file when the node listens.
print_log() {
    label="n$1 |"
    if [ -t 1 ] && [ -z "${NO_COLOR:-}" ]; then label=$(printf '\033[3%dm%s\033[0m' $(($1 + 1)) "$label"); fi
    while IFS= read -r line; do
        printf '%s %s\n' "$label" "$line"
        case $line in *" listens on "*) : >"$temp/n$1.listens" ;; esac
    done
    printf '%s (ended)\n' "$label"
}

for port in $ports; do
    number=$((number + 1))
    mkfifo "$temp/n$number"
    print_log $number <"$temp/n$number" &
    "$program" server "n$number" --port "$port" "$@" </dev/null >"$temp/n$number" 2>&1 &
    nodes="$nodes $!"
    started="${started}n$number is process $!, on 127.0.0.1:$port
"
done

# RUST_LOG=warn hides the line "listens on", so a node that still runs after ten seconds has started too.
# All nodes are awaited, also after a failure, because a process that is just starting can miss a signal.
number=0 tenths=0 failed=''
for pid in $nodes; do
    number=$((number + 1))
    while kill -0 "$pid" 2>/dev/null && [ ! -e "$temp/n$number.listens" ] && [ $tenths -lt 100 ]; do
        sleep 0.1
        tenths=$((tenths + 1))
    done
    kill -0 "$pid" 2>/dev/null || failed=${failed:-n$number}
done
if [ -n "$failed" ]; then
    stop
    echo "$failed did not start; its last lines above say why. Is another cluster still running?" >&2
    exit 1
fi

# One write, so that no line of a log comes between these.
client="make ${CLIENT_TARGET:-client}"
printf '%s\n' "
$started
to chat, in two other terminals:   $client NAME=alice   and   $client NAME=bob
to kill the leader, which is n3:   kill -9 $!
to start it again:                 make ${NODE_TARGET:-node}3
ctrl-c stops them all
"
wait
nodes=''
echo "all three nodes have ended" >&2
exit 1
