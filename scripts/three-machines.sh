#!/usr/bin/env bash
# Follows "Start the servers by hand" in docs/operate/servers.md: one copied file, and one command on each machine. The machines are
# network namespaces. Two people chat, and nothing that they write may cross the network in plain text.
# Needs root, ip and tcpdump. PROGRAM is the server to test.
set -euo pipefail
cd "$(dirname "$0")/.."
program=$(realpath "${PROGRAM:-target/debug/roundtable}")
folder=$(mktemp -d)
net="rt$$"

clean_up() {
    # A job is a shell, and its program would outlive it.
    kill $(jobs -p) $(for machine in 0 1 2 3; do ip netns pids "$net-$machine" 2>/dev/null; done) 2>/dev/null || true
    wait 2>/dev/null || true
    for machine in 0 1 2 3; do ip netns delete "$net-$machine" 2>/dev/null || true; done
    rm -rf "$folder"
}
trap clean_up EXIT

on() { # NUMBER COMMAND...: runs a command on a machine; machine 0 is the switch between them
    local machine=$1
    shift
    ip netns exec "$net-$machine" "$@"
}

await() { # COMMAND...: repeats a command until it succeeds, for at most two minutes
    local deadline=$((SECONDS + 120))
    until "$@" >/dev/null 2>&1; do
        [ "$SECONDS" -lt "$deadline" ] || { echo "three-machines: this has not happened: $*" >&2 && exit 1; }
        sleep 0.1
    done
}

for machine in 0 1 2 3; do
    ip netns add "$net-$machine"
    on "$machine" ip link set lo up
done
on 0 ip link add switch type bridge
on 0 ip link set switch up
for machine in 1 2 3; do
    ip link add eth0 netns "$net-$machine" type veth peer name "to$machine" netns "$net-0"
    on 0 ip link set "to$machine" master switch up
    on "$machine" ip address add "10.77.0.$machine/24" dev eth0
    on "$machine" ip link set eth0 up
    mkdir "$folder/host$machine"
done
on 0 tcpdump -i switch -U -w "$folder/wire" 2>"$folder/tcpdump" &
await grep -q 'listening on' "$folder/tcpdump"

# The command of the guide, for the first machine; the others swap the numbers.
command=$(grep -m 1 '^roundtable server --id n1 --design raft' docs/operate/servers.md)
"$program" key create "$folder/host1/cluster.key"
for machine in 1 2 3; do
    [ "$machine" = 1 ] || cp "$folder/host1/cluster.key" "$folder/host$machine/"
    own=$(sed "s/host$machine:/host1:/g; s/--id n1/--id n$machine/; s/host\([123]\)/10.77.0.\1/g; s/^roundtable //" <<<"$command")
    echo "host$machine: roundtable $own"
    (cd "$folder/host$machine" && on "$machine" "$program" $own >log 2>&1) &
done
for machine in 1 2 3; do
    await on "$machine" "$program" status --check ready --connect 127.0.0.1:7001
done

invitation=$(on 1 "$program" invite --key-file "$folder/host1/cluster.key" --connect 10.77.0.1:7001)
echo "$invitation"
chat=$(sed 's/^roundtable //' <<<"$invitation")
if on 2 "$program" $chat --name eve --room lobby </dev/null >/dev/null 2>&1; then
    echo "three-machines: a stranger got in without a password" >&2
    exit 1
fi
echo 'open sesame' >"$folder/password"
for name in alice bob; do
    on 1 "$program" user add $name --new-password-file "$folder/password" --key-file "$folder/host1/cluster.key" --connect 10.77.0.1:7001
done
chat="$chat --password-file $folder/password"
: >"$folder/bob"
on 3 "$program" $chat --name bob --room lobby --expect 2 --linger-ms 60000 </dev/null >"$folder/heard" 2>"$folder/bob" &
bob=$!
await grep -q 'you joined' "$folder/bob"
printf 'the parrot is green\nyes it is\n' | on 2 "$program" $chat --name alice --room lobby >/dev/null 2>&1
wait "$bob"
cat "$folder/heard"
grep -q 'alice: the parrot is green' "$folder/heard"

# What is sent in plain text must be found, or the search proves nothing.
on 1 bash -c 'echo the control bird >/dev/udp/10.77.0.2/9'
await grep -q 'control bird' "$folder/wire"
for word in parrot alice sesame lobby message_id CHAT; do
    if grep -a -q "$word" "$folder/wire"; then
        echo "three-machines: \"$word\" crossed the network in plain text" >&2
        exit 1
    fi
done
echo "three machines chat, and $(wc -c <"$folder/wire") bytes on the network have none of it in plain text"
