# The tests and lints that every change has to pass.

TEST = cargo test --locked --workspace --features roundtable/deadlock-detection
# Always both packages: each alone would build the library with other features.
RELEASE_TEST = cargo test --locked --release --package roundtable --package roundtable-lab
# How many tests of processes run at once. They mostly wait, so two cores take more than two.
PROCESS_TESTS = 4
# 2 runs the unit tests beside them. With 1, servers on slow cores keep their timeouts.
SUITES = 2
# Keeps the output of parallel targets apart. The make of macOS, 3.81, cannot.
OUTPUT_SYNC = $(if $(filter output-sync,$(.FEATURES)),--output-sync=target)
# With -m, Python finds tests.harness from this folder.
PYTHON = python3 -B -m
UNITTEST = $(PYTHON) unittest discover --verbose --start-directory
BROWSER_TEST = $(UNITTEST) tests/browser
OPERATION = $(UNITTEST) tests/operation
SITES_TEST = $(UNITTEST) tests/sites

.PHONY: test regression-test check build-tests test-processes test-units test-browser team-test login-test push-test
.PHONY: operation-test sites-test lint-code lint docs build-simulated build-others test-simulated lint-last

##@ Tests and lints

test: build-tests ### run the tests for every commit, and name those that are left to .ci/run
	@$(MAKE) --no-print-directory -j $(SUITES) $(OUTPUT_SYNC) test-units test-processes
	@$(MAKE) --no-print-directory test-browser
	@echo
	@{ command -v chromedriver && command -v certutil; } >/dev/null || echo 'Skipped: the tests in a browser, which need chromium-driver and libnss3-tools.'
	@echo 'Left to .ci/run: make lint regression-test team-test push-test course-test sites-test.'
	@echo 'Left to a release: the long tests that `make help` lists, such as soak, planted, fuzz and upgrade-test.'

regression-test: ## replay the seeds that once broke a promise, and start servers on old copies of their disks
	$(TEST) --lib --test simulation -- --ignored seeds_that_once old_copies::

check: build-tests ## run the tests, and lint
	@$(MAKE) --no-print-directory -j 2 $(OUTPUT_SYNC) lint-last test-processes
	@$(MAKE) --no-print-directory test-browser

build-tests:
	@$(TEST) --no-run

# Tests of processes mostly wait, the others compute: side by side they take half as long.
test-processes:
	$(TEST) --test processes -- --test-threads $(PROCESS_TESTS)
	$(TEST) --test textbook
	$(UNITTEST) tests/api

test-units:
	$(TEST) --lib --bins --example elections --test simulation --test golden --test class_diagram --test structure --test guide --test failures --test gossip
	$(TEST) --doc

# Alone, because one of them measures a failover. They are skipped without Debian's chromium-driver and libnss3-tools.
test-browser:
	$(BROWSER_TEST)

team-test: build ## a working day of three people in browsers, and the dialogs for accounts and admins, for some two minutes
	LONG=1 $(BROWSER_TEST) -k WorkingDay -k Dialogs

login-test: build ## single sign-on, JWTs and the second factor, also in a browser (apt-get install glewlwyd oathtool)
	$(UNITTEST) tests/login

push-test: build ## Web Push to a mock service on loopback, also while the leader is killed (pip install http-ece)
	$(UNITTEST) tests/push

operation-test: build ## test init, join, backups, the audit trail, and files in a bucket (weed, of conda-forge's seaweedfs)
	$(OPERATION)

sites-test: build ## link real sites with TLS, and try files, search, IRC, the API, a restore and the page across them (weed)
	$(SITES_TEST)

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

# The names of version 0.1.
build-simulated build-others: build-tests
test-simulated:
	$(TEST) --test simulation

lint-last: test-units
	@$(MAKE) --no-print-directory lint
