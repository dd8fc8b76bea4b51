#!/usr/bin/env bash
# Follows docs/operate/install.md word by word, with the package in target/package. The machines are containers with Debian,
# systemd and ssh, and nothing else. One of them is the computer of the operator. Then a server hangs, and systemd has to notice.
# Pebble and its name server, on that computer, take the place of Let's Encrypt. The network has no way out.
# It also changes the key, restores a backup, replaces a machine, sets up a private network, uses certbot, and founds a cluster by hand.
# Needs root, a Docker engine, debootstrap, chromium-driver and libnss3-tools.
#
#   usage: deploy/test-package.sh
set -euo pipefail
cd "$(dirname "$0")/.."
project=rtpackage$$
image=roundtable-test-machine-certbot
temp=$(mktemp -d)

clean_up() {
    local code=$?
    for host in host1 host2 host3; do
        [ $code = 0 ] || on $host journalctl --unit roundtable --lines 30 --no-pager --output cat
    done >&2
    remove >/dev/null 2>&1
}
remove() {
    docker ps --all --quiet --filter "name=$project" | xargs -r docker rm --force --volumes
    docker network rm "$project"
    rm -rf "$temp"
}
trap clean_up EXIT

say() { printf '\n%3d s  %s\n' "$SECONDS" "$*"; }
on() { # MACHINE COMMAND...
    local machine=$1
    shift
    docker exec --interactive "$project-$machine" "$@"
}
wait_until() { # WHAT COMMAND...
    local what=$1 until=$((SECONDS + 90))
    shift
    until "$@" >/dev/null 2>&1; do
        [ $SECONDS -lt $until ] || { say "waited in vain until $what"; exit 1; }
        sleep 0.3
    done
}

if ! docker image inspect "$image" >/dev/null 2>&1; then
    say "debootstrap makes a machine"
    # debootstrap does not find python3-cffi-backend by itself: certbot depends on it through a virtual package.
    packages=systemd-sysv,dbus,openssh-server,sudo,certbot,python3-cffi-backend,pebble,curl,ca-certificates
    debootstrap --variant=minbase --include=$packages bookworm "$temp/root" >/dev/null
    ln -s /dev/null "$temp/root/etc/systemd/system/certbot.timer"
    echo 'server = https://laptop:14000/dir' >>"$temp/root/etc/letsencrypt/cli.ini"
    tar --directory "$temp/root" --create . | docker import - "$image" >/dev/null
    rm -rf "$temp/root"
fi

say "five machines start"
docker network create --internal "$project" >/dev/null
mkdir "$temp/ssh"
ssh-keygen -q -t ed25519 -N '' -f "$temp/ssh/id_ed25519"
cp "$temp/ssh/id_ed25519.pub" "$temp/ssh/authorized_keys"
echo 'StrictHostKeyChecking accept-new' >"$temp/ssh/config"
for machine in host1 host2 host3 host4 laptop; do
    docker run --detach --name "$project-$machine" --hostname "$machine" --network "$project" --network-alias "$machine" \
        --network-alias "$machine.chat.test" --dns 127.0.0.1 \
        --cgroupns private --cap-add SYS_ADMIN --security-opt seccomp=unconfined --security-opt apparmor=unconfined \
        --tmpfs /run --tmpfs /run/lock --env container=docker "$image" sh -c 'mount --make-rshared / && exec /sbin/init' >/dev/null
    tar --directory "$temp" --owner 0 --group 0 --transform 's/^ssh/.ssh/' --create ssh | on "$machine" tar --directory /root --extract
done
for machine in host1 host2 host3 host4 laptop; do
    wait_until "$machine runs" on "$machine" systemctl is-active ssh
done

# The commands of the Nth block below a heading of a page in docs/operate. Fails if there is no such block.
documented() { # PAGE HEADING [N]
    awk -v heading="$2" -v wanted="${3:-1}" '/^##+ / { below = substr($0, length($1) + 2) == heading }
        /^```sh$/ { on = below && ++block == wanted; next } /^```$/ { on = 0 } on; END { exit block < wanted }' "docs/operate/$1.md"
}
# Runs its input on the laptop, in FOLDER. Each TOKEN is the next one that was printed. The terms are those of pebble.
follow() {
    sed -e 's/chat.example.org/chat.test/g' -e 's|--accept-terms|& --acme-directory https://laptop:14000/dir|' |
        awk '/roundtable (init|invite --server)/ { $0 = $0 " | tee /root/init" }
        /TOKEN/ { sub(/TOKEN/, "$(grep -o \"rt-.*@.*\" /root/init | sed -n " ++used "p)") } 1' | on laptop sh -c 'cat >/root/page.sh'
    on laptop sh -c "$operator; cd $1 && bash -euxo pipefail /root/page.sh 2>&1" </dev/null | sed 's/^/       /'
}
use_port() { operator="export ROUNDTABLE_KEY_FILE=/root/roundtable-admin/cluster.key ROUNDTABLE_CONNECT=host2:$1"; }
operate() { on laptop sh -c "$operator; roundtable $*" </dev/null; }
address_of() { docker inspect --format '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' "$project-$1"; }
add_record() { # NAME MACHINE
    on laptop curl --silent --fail --data "{\"host\": \"$1\", \"addresses\": [\"$(address_of "$2")\"]}" http://127.0.0.1:8055/add-a
}
trust() { # MACHINE FILE
    on laptop cat "/root/$2" | on "$1" sh -c 'cat >/usr/local/share/ca-certificates/pebble.crt && update-ca-certificates' >/dev/null
}
operator=true

say "pebble starts"
on laptop bash -euo pipefail <<'END'
cd /root
openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=pebble -addext subjectAltName=DNS:laptop -addext basicConstraints=CA:FALSE \
    -keyout pebble.key -out pebble.crt 2>/dev/null
echo '{"pebble": {"listenAddress": ":14000", "managementListenAddress": ":15000", "httpPort": 80, "tlsPort": 443,
  "certificate": "/root/pebble.crt", "privateKey": "/root/pebble.key"}}' >pebble.json
systemd-run pebble-challtestsrv -dns01 127.0.0.1:8053 -management 127.0.0.1:8055 -defaultIPv4= -defaultIPv6= -http01= -https01= -tlsalpn01=
systemd-run --setenv PEBBLE_VA_NOSLEEP=1 --setenv PEBBLE_WFE_NONCEREJECT=0 pebble -config /root/pebble.json -dnsserver 127.0.0.1:8053
END
wait_until "pebble runs" on laptop curl --fail --cacert /root/pebble.crt --output /root/root.pem https://laptop:15000/roots/0
wait_until "its name server runs" add_record chat.test host1
trust laptop root.pem
addresses=("chat.test=$(address_of host1)")
for host in host1 host2 host3 host4; do
    trust $host pebble.crt
    add_record $host.chat.test $host
    addresses+=("$host.chat.test=$(address_of $host)")
done
for host in host1 host2 host3; do echo "$(address_of $host) chat.test"; done | on laptop sh -c 'cat >>/etc/hosts'

say "the page"
# The package is there already. The update brings a package with a higher version, and with other default settings.
tar --create target/package/*.deb | on laptop tar --directory /root --extract
dpkg-deb --raw-extract target/package/roundtable_*.deb "$temp/next"
sed -i 's/^Version: .*/&+next/' "$temp/next/DEBIAN/control"
echo '# A new line.' >>"$temp/next/etc/roundtable/server.env"
dpkg-deb -Znone --build "$temp/next" "$temp/next.deb" >/dev/null
on laptop sh -c 'cat >/root/next.deb' <"$temp/next.deb"
{
    awk '/^## Without root/ { exit } /^```sh$/ { on = 1; next } /^```$/ { on = 0 } on' docs/operate/install.md
    documented upgrade 'Upgrade the package'
} | sed -e '/^cargo install\|^make package/d' -e '0,/^for host/! s/^for host/cp \/root\/next.deb \/tmp\/roundtable.deb\n&/' | follow /root
use_port 443

say "a used, an expired and a wrong token are refused"
refused() { # TOKEN REASON
    if on laptop roundtable join "$1" 2>"$temp/refusal"; then exit 1; fi
    grep "$2" "$temp/refusal"
    on laptop test ! -e /etc/roundtable/cluster.key
}
used=$(on laptop grep -m 1 -o 'rt-.*@.*' /root/init)
short=$(operate invite --server --valid-for 1s | cut -d ' ' -f 3)
refused "$used" 'was used already'
refused "rt-00000000000000000000000000000000.${used#*.}" 'is unknown'
sleep 1 # The life of the token.
refused "$short" 'has expired'

say "the first admin writes on when host1 dies"
on laptop cat /root/root.pem >"$temp/authority.crt"
python3 -B -m tests.deploy.first_admin \
    "$(on laptop grep -o 'https://chat.test/#invitation.*' /root/init)" "$temp/authority.crt" "$project-host1" "${addresses[@]}"
docker start "$project-host1" >/dev/null
wait_until "host1 is back" on host1 roundtable status --check ready --connect 127.0.0.1:443
wait_until "all is well" operate explain --check

say "people write"
on laptop bash -euo pipefail <<'END'
cd /root/roundtable-admin
export ROUNDTABLE_KEY_FILE=cluster.key ROUNDTABLE_CONNECT=chat.test:443
roundtable explain | tee explain
grep -q 'You can write: .* all 3 voters are up' explain
echo 'correct horse battery staple' >password
roundtable user passwd alice --new-password-file password
chat=$(roundtable invite)
unset ROUNDTABLE_KEY_FILE ROUNDTABLE_CONNECT
echo 'hello from the laptop' | $chat --name alice --password-file password
if echo 'let me in' | $chat --name mallory; then exit 1; fi
END

say "the key changes, and the next backup is restored"
has_backup() { operate status --format json | grep '"backup":{"last_ms":[0-9]'; }
documented security 'Change the key' | follow /root/roundtable-admin
wait_until "a backup has the new key" has_backup
{
    documented recover 'Go back to an earlier time' | sed "s/--until '[^']*'/--until $(date --iso-8601=seconds)/"
    printf 'ssh root@%s roundtable join TOKEN\n' host1 host3
} | follow /root
operate backups take-over --yes "$(on laptop grep -m 1 -oP 'take-over \K\w+' /root/init)"
wait_until "all is well" operate explain --check
on host3 roundtable export /var/lib/roundtable alice --key-file /etc/roundtable/cluster.key | grep -c 'after the failure'
operate audit

say "host2 hangs: systemd starts it again"
on host2 bash -euo pipefail <<'END'
test "$(dpkg-query --show --showformat '${Version}' roundtable | grep -c next)" = 1
test "$(systemctl show --property TasksMax roundtable)" = TasksMax=infinity
test "$(systemctl show --property StatusText roundtable)" = 'StatusText=accepts clients'
systemctl set-environment ONCE=--repair
systemctl restart roundtable
systemctl unset-environment ONCE
grep -q -e --repair "/proc/$(systemctl show --property MainPID --value roundtable)/cmdline"
mkdir -p /run/systemd/system/roundtable.service.d
printf '[Service]\nWatchdogSec=5s\n' >/run/systemd/system/roundtable.service.d/soon.conf
systemctl daemon-reload
systemctl restart roundtable
kill -STOP "$(systemctl show --property MainPID --value roundtable)"
END
wait_until "systemd notices" on host2 sh -c 'systemctl show --property NRestarts roundtable | grep -qx NRestarts=1'
wait_until "it takes clients again" on host2 roundtable status --check ready --connect 127.0.0.1:443
on host2 journalctl --unit roundtable --priority warning --no-pager | sed 's/^/       /'

say "host4 replaces host3"
on host3 systemctl stop roundtable
on laptop sh -c 'scp /tmp/roundtable.deb host4:/tmp/ && ssh host4 apt-get install --yes /tmp/roundtable.deb' >/dev/null
{ documented servers 'Replace a dead machine' && documented certificates 'A public name'; } | follow /root
wait_until "all is well" operate explain --check

say "a private network"
for host in host1 host2 host3 host4; do
    on $host sh -c 'systemctl stop roundtable && rm -rf /var/lib/roundtable /var/backups/roundtable /etc/roundtable/local.env /etc/roundtable/cluster.key'
done
documented certificates 'A private network' | follow /root
on laptop scp -p host1:/etc/roundtable/cluster.key /root/roundtable-admin
use_port 7001
on laptop bash -euxo pipefail <<END
$operator
$(documented certificates 'A private network' 2) | tee /root/links
curl --silent --fail --output /root/authority.crt http://host1:7001/certificate/authority.crt
test "\$(grep -c "\$(openssl x509 -in /root/authority.crt -noout -fingerprint -sha256 | cut -d = -f 2)" /root/links)" = 3
for host in host1 host2 host3; do curl --silent --fail --cacert /root/authority.crt https://\$host:7001/health; done
curl --silent http://host1:7001/ | grep 'only encrypted'
END

say "certificates from certbot"
for host in host1 host2 host3; do
    on $host certbot certonly --quiet --standalone --non-interactive --agree-tos --register-unsafely-without-email \
        --server https://laptop:14000/dir --domain $host.chat.test --deploy-hook /usr/lib/roundtable/certbot-hook
    on $host sh -c 'cat >>/etc/roundtable/local.env' <<END
ROUNDTABLE_LISTEN=0.0.0.0:443
ROUNDTABLE_ADVERTISE=$host.chat.test:443
ROUNDTABLE_PEERS=host1.chat.test:443,host2.chat.test:443,host3.chat.test:443
ROUNDTABLE_TLS_CERT=/etc/roundtable/tls/fullchain.pem
ROUNDTABLE_TLS_KEY=/etc/roundtable/tls/privkey.pem
END
done
for host in host1 host2 host3; do on $host systemctl restart roundtable; done
for host in host1 host2 host3; do
    wait_until "$host serves port 443" on laptop curl --fail --cacert /root/root.pem https://$host.chat.test/health
done

say "host1 renews its certificate"
serial() { on laptop sh -c 'openssl s_client -connect host1.chat.test:443 </dev/null 2>/dev/null | openssl x509 -noout -serial'; }
is_renewed() { local now && now=$(serial) && [ "$now" != "$old_serial" ]; }
old_serial=$(serial)
process=$(on host1 systemctl show --property MainPID roundtable)
on host1 certbot renew --quiet --force-renewal --no-random-sleep-on-renew
wait_until "the server shows the new certificate" is_renewed
test "$process" = "$(on host1 systemctl show --property MainPID roundtable)"

say "the running chat begins to order its own"
use_port 443
documented certificates 'Add a domain to a running chat' | follow /root
on laptop curl --silent --fail --output /dev/null https://chat.test/
use_port 7001

say "a new cluster, by hand"
for host in host1 host2 host3; do on $host sh -c 'systemctl stop roundtable && rm -r /var/lib/roundtable'; done
documented servers 'Start the servers by hand' 2 | follow /root/roundtable-admin
wait_until "all is well" operate explain --check

say "uninstalling leaves nothing behind"
documented install 'Uninstall the package' | follow /root
for host in host1 host2 host3; do
    on $host sh -c '! command -v roundtable && ! id roundtable && ! systemctl is-active roundtable && test ! -e /var/lib/roundtable'
done
say "passed"
