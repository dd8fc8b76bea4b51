# `make` prints the targets. Variables are set on the command line: make cluster PORT1=8001 DATA=/tmp/rt

PORT1 = 7001
PORT2 = 7002
PORT3 = 7003
# A data folder belongs to one design. Version 0.1 kept its servers directly in data, and their design stays there.
OLD_DATA = $(shell test ! -d 'data/$(DESIGN)' && test -d data/n2 && grep -qs '"design": *"$(DESIGN)"' data/n1/node.json && echo data)
DATA = $(or $(OLD_DATA),data/$(DESIGN))
DESIGN = ring
DISCOVERY = 5007
ROOM = lobby
SEEDS = 2000
# How long each design is tortured, and each part fuzzed.
FOR = 60s
# What is measured; empty: everything.
WORKLOADS =
# Another build of roundtable, with which `make pages` compares.
OLD =
# What compare draws.
SVG = compare.svg
# Servers of a simulated cluster.
NODES = 5
# The servers that a client tries, in turn: those that `make cluster` started last, on whatever ports.
CONNECT = $(shell cat data/addresses 2>/dev/null || echo '$(ADDRESSES)')
# More options for every server, such as OPTIONS="--log debug", or for `cargo install`.
OPTIONS =
# Who chats; empty: the login name, with the terminal's number.
NAME =
# A programming lab. For `make grade`: the student's folder, 1 for JSON, and the one run to replay.
LAB =
FROM =
JSON =
REPLAY =
# A project and one of its stages, and where `make handout` writes.
PROJECT =
STAGE =
TO = student/handout

# The commits of versions 0.1.0, 0.2.0 and 0.3.0, and one before 0.2.0 that lacks a type of entry.
FIRST_RELEASE = 07c76bc
PREVIOUS_RELEASE = e7d39548
THIRD_RELEASE = db16485d
WITHOUT_ERASE = 2a139b9
TEST = cargo test --locked --workspace --features roundtable/deadlock-detection
# Always both packages: each alone would build the library with other features.
RELEASE_TEST = cargo test --locked --release --package roundtable --package roundtable-lab
# How many tests of processes run at once. They mostly wait, so two cores take more than two.
PROCESS_TESTS = 4
# 2 runs the unit tests beside them. With 1, servers on slow cores keep their timeouts.
SUITES = 2
# Keeps the output of parallel targets apart. The make of macOS, 3.81, cannot.
OUTPUT_SYNC = $(if $(filter output-sync,$(.FEATURES)),--output-sync=target)
BROWSER_TEST = python3 -B -m unittest discover --start-directory tests/browser --verbose
# `true` keeps the program that the tests have built.
BUILD = cargo build --locked
# The laboratory: it shows, breaks, simulates and measures clusters.
LABORATORY = cargo run --release --quiet --locked --package roundtable-lab
# Published figures come from the profile of the packages. PROFILE=release builds sooner.
PROFILE = dist
MEASURE = cargo run --profile $(PROFILE) --quiet --locked --package roundtable-lab
TEXTBOOK = cargo run --quiet --locked --package textbook --
COURSE = cargo run --quiet --locked --package course --

ADDRESSES = 127.0.0.1:$(PORT1),127.0.0.1:$(PORT2),127.0.0.1:$(PORT3)
PROGRAM = $${CARGO_TARGET_DIR:-target}/debug/roundtable
SERVER_OPTIONS = --design '$(DESIGN)' --discovery-port '$(DISCOVERY)' $(OPTIONS)
SERVER = exec $(PROGRAM) server --peers '$(ADDRESSES)' $(SERVER_OPTIONS)

.PHONY: help demo classroom cluster node1 node2 node3 client status explain build install test sim year planted scale elections soak torture
.PHONY: bench fuzz pages growth history check build-tests test-units test-processes lint-last compare compare-ack
.PHONY: package package-test upgrade-test deploy-test deploy-check alerts-test https-test lint docs clean

##@ To chat

help: ## print this list
	@echo 'make TARGET [VARIABLE=VALUE ...]'
	@awk -F ': .*## ' '/^##@ / { printf "\n%s\n", substr($$0, 5) } /^[a-z0-9-]+: .*## / { printf "  %-21s %s\n", $$1, $$2 }' Makefile
	@echo
	@echo 'Variables and their defaults:'
	@echo '  PORT1=$(PORT1) PORT2=$(PORT2) PORT3=$(PORT3) DATA=$(DATA) DESIGN=$(DESIGN) DISCOVERY=$(DISCOVERY)'
	@echo '  ROOM=$(ROOM) NAME=$(NAME) OPTIONS=$(OPTIONS)'
	@echo '  CONNECT=$(CONNECT)'
	@echo '  SEEDS=$(SEEDS) NODES=$(NODES) (of sim; classroom and compare have 3) FOR=$(FOR) SVG=$(SVG)'

cluster: build ## run three servers, their logs prefixed, until ctrl-c
	@DATA='$(DATA)' exec sh scripts/cluster.sh "$(PROGRAM)" $(PORT1) $(PORT2) $(PORT3) -- $(SERVER_OPTIONS)

node1: build ## run the first server alone: for three terminals
	@$(SERVER) --id n1 --listen 127.0.0.1:$(PORT1) --data '$(DATA)/n1'

node2: build ## the second
	@$(SERVER) --id n2 --listen 127.0.0.1:$(PORT2) --data '$(DATA)/n2'

node3: build ## the third
	@$(SERVER) --id n3 --listen 127.0.0.1:$(PORT3) --data '$(DATA)/n3'

client: build ## chat in ROOM as NAME
	@exec $(PROGRAM) client --connect '$(CONNECT)' $(if $(NAME),--name '$(NAME)') --room '$(ROOM)'

status: build ## show the status of the cluster
	@exec $(PROGRAM) status --connect '$(CONNECT)'

explain: build ## diagnose the cluster: can clients write, and if not, why
	@exec $(PROGRAM) explain --connect '$(CONNECT)'

build: ## build the program
	@$(BUILD)

install: ## build roundtable and roundtable-lab with optimisation, and put them into ~/.cargo/bin
	cargo install --locked --path . $(OPTIONS)
	cargo install --locked --path lab $(OPTIONS)

package: ## make a package for Debian in target/package, and an archive of its files for other systems (cargo install cargo-deb)
	rm -rf target/package
	cargo deb --profile dist --locked --strip --package roundtable --output target/package/
	dpkg-deb --fsys-tarfile target/package/roundtable_*.deb | gzip >target/package/roundtable.tar.gz

clean: ## remove what was built; the data folders stay
	cargo clean

##@ For students

.PHONY: textbook1 textbook2 textbook3 textbook-client textbook-test labs lab grade labs-check

textbook1: ## run the textbook's first server: for three terminals
	@exec $(TEXTBOOK) server n1 --port 7101 $(OPTIONS)

textbook2: ## the second
	@exec $(TEXTBOOK) server n2 --port 7102 $(OPTIONS)

textbook3: ## the third
	@exec $(TEXTBOOK) server n3 --port 7103 $(OPTIONS)

textbook-client: ## chat through the textbook, in ROOM as NAME
	@exec $(TEXTBOOK) client '$(or $(NAME),guest)' --room '$(ROOM)' $(OPTIONS)

.PHONY: total-order1 total-order2 total-order3 total-order-client
total-order1: ## run the first node of the small total order: for three terminals
total-order2: ## the second
total-order3: ## the third
total-order1 total-order2 total-order3:
	@exec cargo run --quiet --locked --package textbook-total-order -- server $(@:total-order%=%) $(OPTIONS)

total-order-client: ## chat through these nodes as NAME
	@exec cargo run --quiet --locked --package textbook-total-order -- client '$(or $(NAME),guest)' $(OPTIONS)

textbook-test: ## run the textbook's tests alone
	cargo test --locked --package 'textbook*'

labs: ## list the programming labs
	@$(COURSE) list

lab: ## begin the lab LAB: a copy of the code in student/, with one part removed
	@$(COURSE) start '$(LAB)'

grade: ## judge your solution of LAB; JSON=1 is for teachers, FROM= names another folder
	@$(COURSE) grade '$(LAB)' $(if $(FROM),'--from=$(FROM)') $(if $(filter-out 0,$(JSON)),--json) $(if $(REPLAY),'--replay=$(REPLAY)')

.PHONY: textbook-raft1 textbook-raft2 textbook-raft3 textbook-raft-client textbook-raft-sim
textbook-raft1: ## run the first server of the small Raft: for three terminals
textbook-raft2: ## the second
textbook-raft3: ## the third
textbook-raft1 textbook-raft2 textbook-raft3:
	@exec cargo run --quiet --locked --package textbook-raft -- server $(@:textbook-raft%=n%) $(OPTIONS)

textbook-raft-client: ## chat through these servers as NAME
	@exec cargo run --quiet --locked --package textbook-raft -- client '$(or $(NAME),guest)' $(OPTIONS)

.PHONY: gossip
gossip: ## simulate a mesh, flooding and trees; OPTIONS="50 10" is 50 nodes that lose 10 % of their messages
	@cargo run --quiet --locked --package textbook-gossip -- $(OPTIONS)

.PHONY: project projects-check handout handout-check course-cross-check
project: ## grade PROGRAM as a solution of PROJECT=node or raft; STAGE= is one stage, JSON=1 is for teachers
	@cargo run --quiet --locked --package project-grader -- '$(PROJECT)' $(STAGE) $(if $(filter-out 0,$(JSON)),--json) \
	  --program $(if $(filter file,$(origin PROGRAM)),,$(PROGRAM))

##@ For teachers

handout: ## write a repository for students to TO=student/handout: labs and projects, without solutions
	@$(COURSE) handout '$(TO)'

demo: ## show a failover while two clients chat; DESIGN=raft is another design
	@cargo run --locked --package roundtable-lab -- demo --design '$(DESIGN)'

classroom: ## run a cluster for a lesson: a live diagram with buttons that break servers; NODES=5 is larger
	@cargo run --quiet --locked --package roundtable-lab -- classroom --design '$(DESIGN)' --nodes $(if $(filter file,$(origin NODES)),3,$(NODES))

elections: ## race three elections, and renew their table and picture in docs/learn
	$(LABORATORY) --example elections write

compare: ## measure the three designs under the same load and faults: a table, and a picture in SVG=compare.svg
	@$(LABORATORY) -- compare --nodes $(if $(filter file,$(origin NODES)),3,$(NODES)) --svg '$(SVG)'

compare-ack: ## show what a dead leader takes along with --ack leader, and that it is nothing with majority
	cargo test --locked --package roundtable-lab --test processes sequencer::compare -- --ignored --nocapture

##@ For developers: every change

test: build-tests ## run the tests for every commit, and name those that are left to .ci/run
	@$(MAKE) --no-print-directory -j $(SUITES) $(OUTPUT_SYNC) test-units test-processes
	@$(MAKE) --no-print-directory test-browser
	@echo
	@{ command -v chromedriver && command -v certutil; } >/dev/null || echo 'Skipped: the tests in a browser, which need chromium-driver and libnss3-tools.'
	@echo 'Left to .ci/run: make lint regression-test team-test push-test course-test sites-test.'
	@echo 'Left to a release: the long tests that `make help` lists, such as soak, planted, fuzz and upgrade-test.'

.PHONY: regression-test course-test
regression-test: ## replay the seeds that once broke a promise, and start servers on old copies of their disks
	$(TEST) --lib --test simulation -- --ignored seeds_that_once old_copies::

course-test: ## check the graders of the textbook's labs and of the projects, the handout, and the small Raft
	@for lab in framing vector-clock hold-back failure-detector election gossip; do $(COURSE) check $$lab || exit 1; done
	@$(MAKE) --no-print-directory projects-check handout-check textbook-raft-sim

check: build-tests ## run the tests, and lint
	@$(MAKE) --no-print-directory -j 2 $(OUTPUT_SYNC) lint-last test-processes
	@$(MAKE) --no-print-directory test-browser

build-tests:
	@$(TEST) --no-run

# Tests of processes mostly wait, the others compute: side by side they take half as long.
test-processes:
	$(TEST) --test processes -- --test-threads $(PROCESS_TESTS)
	$(TEST) --test textbook
	PYTHONPATH=tests/browser python3 -B -m unittest discover --start-directory tests/api --verbose

test-units:
	$(TEST) --lib --bins --example elections --test simulation --test golden --test class_diagram --test structure --test guide --test failures --test gossip
	$(TEST) --doc

.PHONY: test-browser browser-test
# Alone, because one of them measures a failover. They are skipped without Debian's chromium-driver and libnss3-tools.
test-browser:
	$(BROWSER_TEST)

.PHONY: team-test
team-test: build ## a working day of three people in browsers, and the dialogs for accounts and admins, for some two minutes
	LONG=1 $(BROWSER_TEST) -k WorkingDay -k Dialogs

.PHONY: login-test
login-test: build ## single sign-on, JWTs and the second factor, also in a browser (apt-get install glewlwyd oathtool)
	PYTHONPATH=tests/browser:tests/api python3 -B -m unittest discover --start-directory tests/login --verbose

.PHONY: page-looks
page-looks: build ## save each state of the page in target/looks; PEOPLE=3000 is a large team, and AXE=axe.min.js checks accessibility
	mkdir -p target/looks
	SCREENSHOTS=target/looks PEOPLE=$(or $(PEOPLE),30) $(BROWSER_TEST) -k Looks

.PHONY: push-test
push-test: build ## Web Push to a mock service on loopback, also while the leader is killed (pip install http-ece)
	PYTHONPATH=tests/browser python3 -B -m unittest discover --start-directory tests/push --verbose

# The names of version 0.1.
.PHONY: build-simulated build-others test-simulated
build-simulated build-others: build-tests
test-simulated:
	$(TEST) --test simulation

lint-last: test-units
	@$(MAKE) --no-print-directory lint

.PHONY: lint-code
lint-code:
	scripts/lint-scripts.sh
	cargo fmt --check
	cargo clippy --locked --workspace --all-targets -- -D warnings
	sh scripts/check-dependencies.sh
	scripts/check-features.sh

lint: lint-code ## check format, lints, documentation and dependencies; warnings are errors (biome, tsc, ruff, mypy, shellcheck)
	RUSTDOCFLAGS='-D warnings' cargo doc --locked --workspace --no-deps --document-private-items
	cargo check --locked --quiet --no-default-features --features ring
	cargo check --locked --quiet --no-default-features --features replicated-log

docs: ## build the documentation of the API; start at target/doc/roundtable/index.html
	cargo doc --locked --workspace --no-deps --document-private-items

##@ For developers: long tests, before a release

labs-check: ## check that each lab passes the real code, and fails the empty and the wrong solutions
	@$(COURSE) check '$(LAB)'

textbook-raft-sim: ## simulate the small Raft with 1,000 seeds, and let porcupine-rs judge the histories
	cargo test --locked --package textbook-raft --features linearizability \
	  --config profile.dev.package.textbook-raft.opt-level=2 simulation -- --nocapture

projects-check: ## check that each stage of the projects passes the real code ROUNDS=1 times, and names typical mistakes
	@$(COURSE) check-projects '$(or $(ROUNDS),1)'

handout-check: ## check that a new handout builds, and that its graders work
	@exec scripts/check-handout.sh

course-cross-check: ## cargo check of the textbooks and the course (rustup target add x86_64-pc-windows-msvc aarch64-apple-darwin)
	cargo check --locked --all-targets --package 'textbook*' --package course --package project-grader \
	  --target x86_64-pc-windows-msvc --target aarch64-apple-darwin

browser-test: build ## the chat page with Firefox, with certificates from pebble, and with a stopped server; needs firefox-esr, geckodriver, certbot, pebble
	TEST_BROWSER=firefox $(BROWSER_TEST) -k Story
	tests/browser/with-pebble.sh $(BROWSER_TEST) -k Story
	TIMED=1 $(BROWSER_TEST) -k Silence

.PHONY: webhook-test
webhook-test: build ## tools for Slack post to a webhook (Debian's prometheus-alertmanager, and pip install slack_sdk)
	PYTHONPATH=tests/browser:$$PYTHONPATH python3 -B -m unittest discover --start-directory tests/webhooks --verbose

.PHONY: webhook-memory-test
webhook-memory-test: build ## post 64 of the costliest webhook bodies at once to a server with 512 MiB, for some minutes (Linux)
	LONG=1 PYTHONPATH=tests/browser python3 -B -m unittest discover --start-directory tests/api --verbose -k 512_mib

.PHONY: api-test
api-test: build ## look for answers of the HTTP API that contradict its description (pip install schemathesis)
	PYTHONPATH='$(CURDIR)/tests/api:tests/browser' PYTHONDONTWRITEBYTECODE=1 python3 tests/api/described.py $(OPTIONS)

sim: ## simulated clusters of NODES servers with every fault; SEEDS=100 is shorter
	$(LABORATORY) -- sim --design '$(DESIGN)' --nodes $(NODES) --seeds $(SEEDS)

year: ## simulate 365 days of raft with faults, and check that memory and disks stay within --retain
	$(LABORATORY) -- sim --design raft --days 365 --seeds 4

planted: ## check that the simulator and real servers detect each planted fault
	$(RELEASE_TEST) --lib sim::tests -- --ignored --nocapture
	$(TEST) --features roundtable-lab/planted-faults --test processes torture::a_planted

soak: ## kill, pause and cut off servers for a long time; ROUNDS=2 SOAK_SECONDS=30 is shorter
	$(TEST) --test processes soak -- --ignored --nocapture --test-threads 1 --skip catch_up::
	$(RELEASE_TEST) --test processes catch_up::soak -- --ignored --nocapture
	$(RELEASE_TEST) --test simulation soak -- --ignored --nocapture
	$(RELEASE_TEST) --lib -- --ignored --skip in_many_seeds --skip sim::tests

torture: ## break real servers of each design for FOR=60s, by a random seed
	@for design in ring sequencer raft; do \
	  $(LABORATORY) -- torture --design $$design --for '$(FOR)' || exit 1; echo; done

.PHONY: files-torture files-bench
files-torture: build ## upload files for ten minutes while servers are killed and wiped; OPTIONS="--seconds 60 --seed 1"
	@exec python3 -B tests/browser/files_torture.py "$(PROGRAM)" $(OPTIONS)

fuzz: ## feed made-up input to each part that reads bytes, for FOR=60s; needs: cargo install cargo-fuzz
	@for target in $$(cargo fuzz list); do \
	  mkdir -p fuzz/corpus/$$target && \
	  cargo fuzz run --dev --sanitizer none $$target fuzz/corpus/$$target fuzz/inputs/$$target -- \
	    -max_total_time='$(FOR:s=)' -timeout=60 -max_len=65536 || exit 1; done

.PHONY: operation-test bucket-torture
OPERATION = PYTHONPATH=tests/browser:tests/api python3 -B -m unittest discover --start-directory tests/operation --verbose

operation-test: build ## test init, join, backups, the audit trail, and files in a bucket (weed, of conda-forge's seaweedfs)
	$(OPERATION)

bucket-torture: build ## pass 1 GiB of files through caches of 100 MiB while servers are killed (weed)
	LONG=1 $(OPERATION) -k a_gib

.PHONY: sites-test sites-sim sites-scale sites-bench
SITES_TEST = PYTHONPATH=tests/browser:tests/api:tests/login:tests/operation python3 -B -m unittest discover --start-directory tests/sites --verbose

sites-test: build ## link real sites with TLS, and try files, search, IRC, the API, a restore and the page across them (weed)
	$(SITES_TEST)

sites-sim: ## simulate three sites of three servers with every fault, for 500 seeds, and plant faults; SEEDS=7..8 repeats one
	$(RELEASE_TEST) --lib sites::simulation -- --ignored --nocapture

sites-scale: ## count the messages of 200 simulated sites, and the entries of up to 32
	$(RELEASE_TEST) --lib sites::scale -- --ignored --nocapture

sites-bench: ## time nine servers in three distant sites, and cut them apart for a minute while browsers chat
	@cargo build --profile $(PROFILE) --locked
	TIMED=1 PROGRAM="$${CARGO_TARGET_DIR:-target}/$(PROFILE)/roundtable" $(SITES_TEST) -k Bench

package-test: ## follow docs/install.md with the package, on three containers with systemd (root, Docker, chromium-driver)
	@exec deploy/test-package.sh

# The program of an earlier commit. It is built beside this one, which has most of its dependencies.
target/releases/%/roundtable:
	rm -rf '$(@D)' && mkdir -p '$(@D)' && git archive $* | tar -x -m -C '$(@D)'
	grep -q '^\[workspace]' '$(@D)/Cargo.toml' || printf '\n[workspace]\n' >>'$(@D)/Cargo.toml'
	cargo build --locked --manifest-path '$(@D)/Cargo.toml' --target-dir "$${CARGO_TARGET_DIR:-target}"
	mv $(PROGRAM) '$@'

upgrade-test: target/releases/$(PREVIOUS_RELEASE)/roundtable target/releases/$(WITHOUT_ERASE)/roundtable target/releases/$(THIRD_RELEASE)/roundtable ## upgrade and downgrade a busy cluster ten times, from 0.2.0 and from 0.3.0
	PREVIOUS_PROGRAM='$(CURDIR)/$<' PROGRAM_WITHOUT_ERASE='$(CURDIR)/$(word 2,$^)' \
	  $(TEST) --test processes upgrade:: -- --ignored --nocapture
	PREVIOUS_PROGRAM='$(CURDIR)/$(word 3,$^)' $(TEST) --test processes upgrade::ten_rolling -- --ignored --nocapture
	OLD_CLIENTS='$< $(word 3,$^)' $(SITES_TEST) -k released_client

.PHONY: first-release-test
first-release-test: target/releases/$(FIRST_RELEASE)/roundtable ## fail over with the client of 0.1.0, and upgrade clusters of that version
	cargo build --locked
	tests/releases/first_release.py '$<' $(PROGRAM)

deploy-test: build ## containers: cut one off, kill another, compare (Docker); DESIGN=ring is another design than raft
	@DESIGN='$(if $(filter file,$(origin DESIGN)),raft,$(DESIGN))' exec deploy/test.sh "$(PROGRAM)"

deploy-check: ## check the files in deploy/ and test the alerts (pip, and promtool from Debian's package prometheus)
	@deploy/check.sh

alerts-test: build ## provoke each alert by a real fault, for some five minutes (root, and Debian's prometheus and nftables)
	@exec deploy/test-alerts.py "$(PROGRAM)"

https-test: build ## try certificates and proxies as the manual says (Debian's certbot, pebble, nginx, caddy and libnss3-tools)
	@exec deploy/test-https.py "$(PROGRAM)"

##@ For developers: measurements

scale: ## traffic of an idle cluster, by the number of servers
	$(LABORATORY) --example scale

files-bench: ## measure memory and the delay of other messages while files of 100 MiB are uploaded (Linux)
	@cargo build --profile $(PROFILE) --locked
	@exec python3 -B tests/browser/files_bench.py "$${CARGO_TARGET_DIR:-target}/$(PROFILE)/roundtable" $(OPTIONS)

.PHONY: import-bench
import-bench: ## import 100,000 and 1 million messages into three servers, and again while the leader is killed (Linux)
	@cargo build --profile $(PROFILE) --locked
	@exec python3 -B tests/browser/import_bench.py "$${CARGO_TARGET_DIR:-target}/$(PROFILE)/roundtable" $(OPTIONS)

bench: ## how fast servers are, and what the machine could do; WORKLOADS=writes is only that
	@$(MEASURE) -- bench $(WORKLOADS) --design '$(DESIGN)'

pages: ## time the chat page with 50 rooms of a million messages, and scrolling through 10,000; OLD=PROGRAM compares
	@cargo build --profile $(PROFILE) --locked
	TIMED=1 MESSAGES=1000000 OLD='$(OLD)' PROGRAM="$${CARGO_TARGET_DIR:-target}/$(PROFILE)/roundtable" $(BROWSER_TEST) -k test_speed

.PHONY: bench-peers bench-team
bench-peers: ## run Roundtable in turn with Debian's redis-server, nats-server, etcd-server and inspircd, for some eight minutes
	@$(MEASURE) -- bench peers $(WORKLOADS) $(OPTIONS)

bench-team: ## measure the delay for people with accounts, WebSocket and TLS, how many three servers carry, and the failover of a crowd
	@$(MEASURE) -- bench team $(OPTIONS)

growth: ## measure how cost grows, for some five minutes: tables, and a picture in target/growth.svg
	@$(MEASURE) -- bench growth --design '$(DESIGN)' --into "$${CARGO_TARGET_DIR:-target}"

history: ## measure raft with 1 and 10 million messages, for some ten minutes: memory, start, disk, search and catch-up
	@MALLOC_ARENA_MAX=2 $(MEASURE) -- bench history $(OPTIONS)
