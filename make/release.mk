# The package, and the tests that run before a release.

# The commits of versions 0.1.0 to 0.8.0, and one before 0.2.0 that lacks a type of entry.
FIRST_RELEASE = 07c76bc
PREVIOUS_RELEASE = e7d39548
THIRD_RELEASE = db16485d
FOURTH_RELEASE = f02c3316
FIFTH_RELEASE = dcf98994
SIXTH_RELEASE = 23a963bd
SEVENTH_RELEASE = 2de7ab6d
EIGHTH_RELEASE = 6d22a646
WITHOUT_ERASE = 2a139b9

.PHONY: package package-test upgrade-test upgrade-trial-test first-release-test browser-test random-user page-looks language-looks webhook-test webhook-memory-test api-test
.PHONY: fixed-address-test deploy-test deploy-check alerts-test https-test release-suites-test record-release containers-test kubernetes-test arm-test deploy-quick-check

##@ Before a release

package: ## make a package for Debian in target/package, and an archive of its files for other systems (cargo install --locked cargo-deb@3.8.0)
	@deploy/package.sh

package-test: ## follow docs/operate/install.md with the package, on containers with systemd (root, Docker, chromium-driver)
	@exec deploy/test-package.sh

# The program of an earlier commit. It is built beside this one, which has most of its dependencies.
target/releases/%/roundtable:
	rm -rf '$(@D)' && mkdir -p '$(@D)' && git archive $* | tar -x -m -C '$(@D)'
	grep -q '^\[workspace]' '$(@D)/Cargo.toml' || printf '\n[workspace]\n' >>'$(@D)/Cargo.toml'
	cargo build --locked --manifest-path '$(@D)/Cargo.toml' --target-dir "$${CARGO_TARGET_DIR:-target}"
	mv $(PROGRAM) '$@'

upgrade-test: target/releases/$(PREVIOUS_RELEASE)/roundtable target/releases/$(WITHOUT_ERASE)/roundtable ## upgrade and downgrade a busy cluster ten times, from each release since 0.2.0
	PREVIOUS_PROGRAM='$(CURDIR)/$<' PROGRAM_WITHOUT_ERASE='$(CURDIR)/$(word 2,$^)' \
	  $(TEST) --test processes upgrade:: -- --ignored --nocapture
	OLD_CLIENTS='$<' $(SITES_TEST) -k released_client
	@$(MAKE) --no-print-directory upgrade-from-$(THIRD_RELEASE) upgrade-from-$(FOURTH_RELEASE) upgrade-from-$(FIFTH_RELEASE)
	@$(MAKE) --no-print-directory upgrade-from-$(SIXTH_RELEASE) upgrade-from-$(SEVENTH_RELEASE) upgrade-from-$(EIGHTH_RELEASE)
	PREVIOUS='$(CURDIR)/target/releases/$(FOURTH_RELEASE)/roundtable' $(OPERATION) -k previous_release
	LAST_RELEASE='$(CURDIR)/target/releases/$(SIXTH_RELEASE)/roundtable' $(OPERATION) -k last_release
	OLD_SITES='$(CURDIR)/target/releases/$(FOURTH_RELEASE)/roundtable' $(SITES_TEST) -k released_sites
	@$(MAKE) --no-print-directory upgrade-trial-test release-suites-test

# The program that `upgrade-trial-test` upgrades, and goes back to.
BEFORE_TRIAL = target/releases/$(EIGHTH_RELEASE)/roundtable

upgrade-trial-test: build $(BEFORE_TRIAL) ## upgrade from 0.8.0, go back, upgrade again and finish: with each deed of the model, and under load (weed)
	$(LABORATORY) -- model --on torture --seeds-only --seeds 2 --upgrade-from '$(BEFORE_TRIAL)'
	BEFORE_TRIAL='$(abspath $(BEFORE_TRIAL))' $(OPERATION) -k UnderLoad

# The release that the next two targets mean, and the targets of its own Makefile that test the API, bots and operation.
RELEASE = $(EIGHTH_RELEASE)
RELEASE_SUITES = test-api bots-test operation-test

release-suites-test: build ## run the previous release's own tests, unchanged, against this program (the tools of bots-test and operation-test)
	rm -rf 'target/suites/$(RELEASE)' && mkdir -p 'target/suites/$(RELEASE)' && git archive '$(RELEASE)' | tar -x -C 'target/suites/$(RELEASE)'
	$(MAKE) --keep-going -C 'target/suites/$(RELEASE)' $(RELEASE_SUITES) BUILD=true PROGRAM="$$(realpath "$(PROGRAM)")" \
	  $(foreach runner,UNITTEST PYTHON,$(runner)='python3 -B "$(CURDIR)/tests/replay/release_suite.py"')

record-release: target/releases/$(RELEASE)/roundtable ## record the answers of the commit RELEASE, for replay-test
	PROGRAM='$(CURDIR)/$<' $(PYTHON) tests.replay --record

.PRECIOUS: target/releases/%/roundtable
upgrade-from-%: target/releases/%/roundtable
	PREVIOUS_PROGRAM='$(CURDIR)/$<' $(TEST) --test processes upgrade::ten_rolling -- --ignored --nocapture
	OLD_CLIENTS='$<' $(SITES_TEST) -k released_client

fixed-address-test: build ## lead Ansible, opsdroid and Apprise to the chat, as the manual says (caddy; pip install ansible apprise 'opsdroid[connector-slack]' 'setuptools<80')
	unshare --map-root-user --net --mount $(PYTHON) unittest --verbose tests.long.fixed_address
first-release-test: target/releases/$(FIRST_RELEASE)/roundtable ## fail over with the client of 0.1.0, and upgrade clusters of that version
	cargo build --locked
	$(PYTHON) tests.releases.first_release '$<' $(PROGRAM)

browser-test: build ## the chat page with Firefox, WebKit, certificates from pebble and a stopped server; needs firefox-esr, geckodriver, webkit2gtk-driver, xvfb, certbot, pebble
	TEST_BROWSER=firefox $(BROWSER_TEST) -k Story
	TEST_BROWSER=webkit xvfb-run --auto-servernum $(BROWSER_TEST) -k test_the_field_fits -k test_the_field_keeps -k test_the_inbox_closes -k test_cards_that_load_late -k test_webkit_draws
	tests/browser/with-pebble.sh $(BROWSER_TEST) -k Story
	TIMED=1 $(BROWSER_TEST) -k Silence

random-user: build ## a seeded user clicks, types and goes back in the chat page, on a desktop and a phone; SEEDS=17 or SEEDS=1-200
	SEEDS=$(if $(filter command line,$(origin SEEDS)),$(SEEDS),1-200) $(BROWSER_TEST) -k RandomUser

page-looks: build ## save each state of the page in target/looks; PEOPLE=3000 is a large team, and AXE=axe.min.js checks accessibility
	mkdir -p target/looks
	SCREENSHOTS=target/looks PEOPLE=$(or $(PEOPLE),30) $(BROWSER_TEST) -k Looks

language-looks: build ## save each dialog, list and notice in target/looks, with contact sheets; LANGUAGE=de SIZE=phone, or SIZE=desktop
	LANGUAGE=$(if $(filter command line,$(origin LANGUAGE)),$(LANGUAGE)) SHOTS=target/looks/$(LANGUAGE)-$(SIZE) $(BROWSER_TEST) -k test_languages.Screenshots

webhook-test: build ## tools for Slack post to a webhook (Debian's prometheus-alertmanager, and pip install slack_sdk)
	$(UNITTEST) tests/webhooks

webhook-memory-test: build ## post 64 of the costliest webhook bodies at once to a server with 512 MiB, for some minutes (Linux)
	LONG=1 $(UNITTEST) tests/api -k 512_mib

api-test: build ## look for answers of the HTTP API that contradict its description (pip install schemathesis)
	$(PYTHON) tests.api.described $(OPTIONS)

deploy-test: build ## containers: cut one off, kill another, compare (Docker); DESIGN=ring is another design than raft
	@DESIGN='$(if $(filter file,$(origin DESIGN)),raft,$(DESIGN))' exec deploy/test.sh "$(PROGRAM)"

deploy-check: ## check the files in deploy/ and test the alerts (pip, and promtool from Debian's package prometheus)
	@deploy/check.sh

deploy-quick-check: ## the part of deploy-check that needs only pip
	@deploy/check.sh quick

containers-test: build ## follow docs/operate/containers.md on a network without a way out (root, Docker, Compose 2.24, chromium-driver, pebble)
	deploy/image.sh "$(PROGRAM)" roundtable-containers-test
	IMAGE=roundtable-containers-test $(UNITTEST) tests/containers

kubernetes-test: build ## follow docs/operate/containers.md in a real Kubernetes without a way out (root, Docker, and see docs/internals/develop.md)
	deploy/image.sh "$(PROGRAM)" roundtable-kubernetes-test
	IMAGE=roundtable-kubernetes-test unshare --net --mount --uts --pid --kill-child --mount-proc $(UNITTEST) tests/kubernetes

ARM = aarch64-unknown-linux-gnu
arm-test: build ## cross-build for arm64, and run it beside this program (Debian's gcc-aarch64-linux-gnu, libc6-dev-arm64-cross and qemu-user)
	CARGO_TARGET_AARCH64_UNKNOWN_LINUX_GNU_LINKER=aarch64-linux-gnu-gcc $(BUILD) --target $(ARM) --bin roundtable
	ARM_PROGRAM="$${CARGO_TARGET_DIR:-target}/$(ARM)/debug/roundtable" $(PYTHON) unittest --verbose tests.deploy.arm

alerts-test: build ## provoke each alert by a real fault, for some five minutes (root, and Debian's prometheus and nftables)
	@exec $(PYTHON) tests.deploy.alerts "$(PROGRAM)"

https-test: build ## try certificates and proxies as the manual says (Debian's certbot, pebble, nginx, caddy and libnss3-tools)
	PROGRAM="$(PROGRAM)" $(UNITTEST) tests/deploy
