# The tests and lints that every change has to pass.

# Optimises the server and the laboratory, and records the time of each test.
STAGE_CONFIG = --config=make/stages.toml
TEST = cargo test --locked $(STAGE_CONFIG) --workspace --features roundtable/deadlock-detection
# Always both packages: each alone would build the library with other features.
RELEASE_TEST = cargo test --locked --release --package roundtable --package roundtable-lab
# More features and settings of cargo for `make test`. Without any, it links the library that `make build` has built.
FEATURES =
CONFIG =
SERVER_TEST = cargo test --locked $(CONFIG) --no-fail-fast --features '$(FEATURES)'
# The programs in tests/ that `make test` runs, and the others.
QUICK_TESTS = golden class_diagram structure failover
OTHER_TESTS = $(filter-out $(QUICK_TESTS),$(patsubst tests/%.rs,%,$(wildcard tests/*.rs)) $(patsubst tests/%/main.rs,%,$(wildcard tests/*/main.rs)))
SLOW_UNITS = $$(grep '^[a-z]' tests/slow.txt)
TEXTBOOKS_TEST = $(MAKE) --no-print-directory textbooks-test
# How many tests of one stage run at once. Some of them wait, so two cores take more than two.
PROCESS_TESTS = 3
UNIT_TESTS = $${RUST_TEST_THREADS:-$$(($$(getconf _NPROCESSORS_ONLN) + 1))}
OPERATION_TESTS = 4
# The stages of `make test-all`, of which STAGES_AT_ONCE run side by side. Stages that are long or mostly wait come first, beside the lints.
# Stages that only compute come last, so that no core is idle at the end.
SUITES_ALL = test course-test test-browser model-torture-test operation-test sites-test workspace-test push-test acme-test bots-test
SUITES_ALL += test-api mail-test login-test team-test playground-test process-test slow-unit-test model-test textbook-copy-test
SUITES_ALL += replay-test regression-test deploy-quick-check web-test site-test
STAGES_AT_ONCE = 3
# .ci/run skips these stages if they have passed with the same inputs. The course builds and runs nothing of src/ or lab/.
COURSE_STAGES = course-test playground-test textbook-copy-test
COURSE_INPUTS = course textbook web/cluster tests/__init__.py tests/harness scripts make .ci Makefile LICENSE
COURSE_INPUTS += Cargo.toml Cargo.lock lab/Cargo.toml rust-toolchain.toml rustfmt.toml clippy.toml
# Makes a stage use the build of `make build-tests`. The tests of the textbooks are then a part of `make workspace-test`.
SHARED_BUILD = BUILD=true CONFIG=$(STAGE_CONFIG) FEATURES=deadlock-detection,planted-faults TEXTBOOKS_TEST=true
# With -m, Python finds tests.harness from this folder.
PYTHON = python3 -B -m
UNITTEST = $(PYTHON) tests.harness.timed discover --verbose --start-directory
BROWSER_TEST = $(UNITTEST) tests/browser
OPERATION = $(UNITTEST) tests/operation
SITES_TEST = $(UNITTEST) tests/sites

.PHONY: test test-all build-tests test-rust test-api test-browser regression-test team-test login-test push-test mail-test operation-test
.PHONY: texts references web-test replay-test list-stages stage-inputs test-long slow-unit-test process-test workspace-test
.PHONY: bots-test acme-test minio-test sites-test readme-test network-test lint-code lint advisories docs site site-test
.PHONY: races

##@ Tests and lints

test: ### run the quick tests: units, golden scripts, textbooks, and a failover in each design
	@$(SERVER_TEST) --lib $(QUICK_TESTS:%=--test %) -- --quiet --test-threads $(UNIT_TESTS) --exact $$(printf ' --skip %s' $(SLOW_UNITS))
	@$(TEXTBOOKS_TEST)
	@echo 'Passed. `make test-all` adds the slow unit tests, more processes, the laboratory, browsers and the course.'

# A failed stage does not stop the later ones.
test-all: build-tests ### run every test of CI; docs/internals/develop.md lists the tools for that
	@printf '%s\n' $(SUITES_ALL) | xargs -P $(STAGES_AT_ONCE) -I % scripts/stage.py % $(SHARED_BUILD)

list-stages:
	@echo $(SUITES_ALL)

stage-inputs:
	@echo $(if $(filter $(STAGE),$(COURSE_STAGES)),$(COURSE_INPUTS))

test-long: build-tests textbook-raft-sim ## run further seeds of tests that CI runs with a few, before a release
	SEEDS=20 $(TEST) --test simulation keeps_its_promises

# The stages with real servers and browsers. The long ones come first.
RACES = test-browser model-torture-test operation-test sites-test process-test test-api team-test login-test push-test mail-test bots-test acme-test
races: build-tests ## repeat the stages RACES beside a busy processor, ROUNDS=5 times, and count each test's failures
	@scripts/races.sh '$(or $(ROUNDS),5)' '$(STAGES_AT_ONCE)' '$(RACES)' $(SHARED_BUILD)

build-tests:
	@$(TEST) --no-run

slow-unit-test: ## the server's unit tests that `make test` skips
	$(SERVER_TEST) --lib -- --exact $(SLOW_UNITS)

process-test: ## real servers with faults, bad input and old data; the examples of the API
	$(SERVER_TEST) $(OTHER_TESTS:%=--test %) -- --test-threads $(PROCESS_TESTS)
	$(SERVER_TEST) --doc

workspace-test: ## the tests in Rust of the laboratory, the manual, the textbooks and the course
	$(TEST) --exclude roundtable --no-fail-fast -- --test-threads $(PROCESS_TESTS)

# The same tests as `make test` and the three targets above.
test-rust: ## every test in Rust that is not marked as ignored, with detection of deadlocks
	$(TEST) --no-fail-fast -- --test-threads $(PROCESS_TESTS)

references: ## write the manual's pages of settings, commands, metrics and limits anew from the code
	UPDATE_GOLDENFILES=1 $(TEST) --lib --test guide the_generated_page

test-api: build ## the HTTP API of real servers, also with the data of earlier releases
	$(UNITTEST) tests/api

replay-test: build ## requests and commands get the answers, and have the effects, that the last release has recorded
	$(PYTHON) tests.replay

texts: ## list the missing and unused texts of each language, and check placeholders, plural forms and final stops (Node 20 or later)
	@scripts/texts.py

web-test: texts ## the logic of the pages, without a browser or a server (Node 20 or later)
	node --test web/tests/*.test.js

test-browser: ## the pages in Chromium, after `make build` (Debian's chromium-driver and libnss3-tools; pip install aiosmtpd http-ece)
	$(BROWSER_TEST)
	@{ command -v chromedriver && command -v certutil; } >/dev/null || echo 'Skipped: the tests in a browser, which need chromium-driver and libnss3-tools.'

regression-test: ## replay the seeds that once broke a promise, and start servers on old copies of their disks
	$(TEST) --lib --test simulation -- --ignored seeds_that_once old_copies::

team-test: build ## a working day of three people in browsers, and the dialogs for accounts and admins, for some two minutes
	LONG=1 $(BROWSER_TEST) -k WorkingDay -k Dialogs

login-test: build ## single sign-on, JWTs and the second factor, also in a browser (apt-get install glewlwyd oathtool; pip install oidc-provider-mock)
	$(UNITTEST) tests/login

push-test: build ## Web Push to a mock service on loopback, also while the leader is killed (pip install http-ece)
	$(UNITTEST) tests/push

mail-test: build ## e-mail to an SMTP server on loopback, also in a browser and while the leader is killed (apt-get install oathtool; pip install aiosmtpd http-ece)
	$(UNITTEST) tests/mail

operation-test: build ## test init, join, backups, the audit trail, and files in a bucket (weed, of conda-forge's seaweedfs)
	ls tests/operation/test_*.py | xargs -P $(OPERATION_TESTS) -n 1 $(PYTHON) tests.harness.timed --verbose

acme-test: build ## order and renew certificates, in a network namespace without a way out (Debian's pebble and iproute2)
	unshare --map-root-user --net --mount $(UNITTEST) tests/acme

bots-test: build ## Slack's SDKs and Alertmanager against three servers, in a network namespace without a way out (pip install slack_bolt openapi-python-client)
	unshare --map-root-user --net --mount $(UNITTEST) tests/bots

minio-test: build ## files in MinIO, with HTTPS, a region, a session token and a virtual host (minio, of conda-forge's minio-server)
	MINIO=1 $(OPERATION) -k WithMinio

sites-test: BUILD += --features planted-faults
sites-test: build ## link real sites with TLS, and try files, search, IRC, the API, a restore and the page across them (weed)
	$(SITES_TEST)

readme-test: ## run the commands of the README
	@scripts/check-readme.sh

network-test: build ## three servers in network namespaces of their own (root, iproute2, tcpdump)
	@scripts/three-machines.sh

lint-code:
	scripts/lint-scripts.sh
	cargo fmt --check
	cargo clippy --locked --workspace --all-targets -- -D warnings
	sh scripts/check-dependencies.sh
	scripts/check-features.sh
	cargo deny --locked --workspace check --hide-inclusion-graph licenses sources bans
	actionlint

lint: lint-code ### check format, lints and documentation (biome, tsc, ruff, mypy, shellcheck, cargo-deny, actionlint)
	RUSTDOCFLAGS='-D warnings' cargo doc --locked --workspace --no-deps --document-private-items
	cargo check --locked --quiet --no-default-features

advisories: ## compare the dependencies with the RustSec database, which it downloads (cargo-deny)
	cargo deny --locked --workspace check advisories

docs: ## build the documentation of the API; start at target/doc/roundtable/index.html
	cargo doc --locked --workspace --no-deps --document-private-items

site: ### build the manual and the course with their search, and the playground; start at target/site/index.html (mdBook)
	@scripts/build-site.py '$(BUILT)/site'
	@$(MAKE) --no-print-directory playground PAGE='$(BUILT)/site/playground.html'
	@echo 'Open $(BUILT)/site/index.html'

site-test: ## build the site without the playground, and check its links and its search (mdBook, Node)
	$(UNITTEST) tests/site
