//! The texts that `--help` prints below the options.

pub(crate) const EXAMPLES: &str = "\
Examples:
  roundtable init --admin alice       make this machine a chat; without the package, add --dir DIR
  roundtable join TOKEN               add a second or third machine
  roundtable user add bob --invite    print an invitation for bob
  roundtable explain                  diagnose the chat
  roundtable help user add            show the flags of a command

Most options can also be set in the environment: --listen is ROUNDTABLE_LISTEN.
Exit codes: 0 done, 1 failed while running, 2 wrong usage.
Demos, simulations and benchmarks are in the program roundtable-lab.
The manual is in /usr/share/doc/roundtable/docs/, or in docs/ of the release's archive or the
source; when something fails, see docs/troubleshooting.md.";

pub(crate) const SERVER_EXAMPLES: &str = "\
Examples:
  roundtable server --id n1 --listen 127.0.0.1:7001
  roundtable server --id n2 --listen 127.0.0.1:7002 --peers 127.0.0.1:7001 --no-discovery
  roundtable server --config n3.json    {\"id\": \"n3\", \"listen\": \"0.0.0.0:7001\"}

Precedence, highest first: the chat-wide values of `roundtable settings`, flags,
environment (ROUNDTABLE_LISTEN, …), settings file, defaults.
Sizes and times may have units: 64MiB, 1.5GB, 2s, 5min, 30d, 6mo. More: docs/settings.md.";

pub(crate) const CLIENT_EXAMPLES: &str = "\
On a terminal: type to send a message; /help lists the commands.
In a pipe: each input line is sent as a message (also one that starts with /), and each output
line is a delivered message. Notices go to standard error. At the end of input, the client waits
for acknowledgements.

Examples:
  roundtable client --name alice --room lobby
  date | roundtable client --name clock --connect 127.0.0.1:7001,127.0.0.1:7002
  df -h | roundtable client --name disks --one-message
  roundtable client --name log --format json --expect 100 --linger-ms 60000 </dev/null";

pub(crate) const STATUS_EXAMPLES: &str = "\
Examples:
  roundtable status --connect 127.0.0.1:7001
  roundtable status --format json | jq .leader
  roundtable status --check ready    for scripts and container probes";

pub(crate) const EXPLAIN_EXAMPLES: &str = "\
Queries every server that it can find. Exit code 1 if none answers,
or with --check if an operator should act.

Examples:
  roundtable explain --connect 127.0.0.1:7001
  roundtable explain --format json | jq '.[0].what'";

pub(crate) const MEMBER_EXAMPLES: &str = "\
Examples, with any server of the cluster for --connect:
  roundtable member list --connect 127.0.0.1:7001
  roundtable member add n4                  n4 runs and is connected to the others
  roundtable member add n4 10.0.0.4:7001    n4 runs but is not connected yet
  roundtable member remove n1               then stop n1

A server that is added gets the log first, and votes when it has caught up. The design ring
has no voters.";

pub(crate) const USER_EXAMPLES: &str = "\
Accounts exist in the designs sequencer and raft. A password is read from the terminal, from
--new-password-file, or from standard input. Without a key, run this on a server's machine.

Examples, with any server of the cluster for --connect:
  roundtable user add alice --role admin                   asks for her password
  roundtable user add bob --invite                         prints an invitation for bob
  roundtable user add \"José Müller\" --invite               creates the user jose-muller
  roundtable user passwd bob --invite                      he has forgotten his password
  roundtable user add alerts --webhook ops                 prints an address for Slack tools
  roundtable user token bot --for 90d                      prints a token that logs in as bot
  roundtable user revoke bot                               ends all sessions that use a token";

pub(crate) const INVITE_EXAMPLES: &str = "\
The line names the servers, and the fingerprint by which a client recognises them.
It is not secret.

Example:
  roundtable invite --key-file cluster.key --connect 10.0.0.1:7001";

pub(crate) const BACKUP_EXAMPLES: &str = "\
Run it on the machine of the server. A second backup to the same folder copies only what is new.
The copy is verified. It contains private messages: only its owner can read it.
For the automatic backups of --backup-to, see: roundtable backups --help

Example:
  roundtable backup data/n1 /backup/n1 --key-file cluster.key";

pub(crate) const KEY_EXAMPLES: &str = "\
Servers on several machines need the same key. Anyone with the key can act as a server.
Without it, nobody can change a server's log unnoticed.

Examples:
  roundtable key create cluster.key                        then copy the file to all machines
  roundtable server --id n1 --listen 0.0.0.0:7001 --key-file cluster.key
  roundtable key create                                    print it, for ROUNDTABLE_KEY
  roundtable key seal data/n1 --key-file new.key --old-key-file cluster.key";
