# The package, and the tests that run before a release.

# The commit of the last release, 0.9.0, and that of 0.8.0, whose servers must all stop for an upgrade.
RELEASE = b1966bda
OLDER_RELEASE = 6d22a646
# Their programs. Name a program that you have built already, and make does not build it.
RELEASE_PROGRAM = target/releases/$(RELEASE)/roundtable
OLDER_PROGRAM = target/releases/$(OLDER_RELEASE)/roundtable

.PHONY: package package-test upgrade-test browser-test random-user page-looks language-looks webhook-test webhook-memory-test api-test
.PHONY: fixed-address-test deploy-test deploy-check alerts-test https-test record-release containers-test kubernetes-test arm-test deploy-quick-check

##@ Before a release

package: ## make a package for Debian in target/package, and an archive of its files for other systems (cargo install --locked cargo-deb@3.8.0)
	@deploy/package.sh

package-test: ## follow docs/operate/install.md with the package, on containers with systemd (root, Docker, chromium-driver)
	@exec deploy/test-package.sh

# The program of an earlier commit. It is built beside this one, which has most of its dependencies.
target/releases/%/roundtable:
	rm -rf '$(@D)' && mkdir -p '$(@D)' && git archive $* | tar -x -m -C '$(@D)'
	cargo build --locked --manifest-path '$(@D)/Cargo.toml' --target-dir "$${CARGO_TARGET_DIR:-target}"
	mv $(PROGRAM) '$@'

upgrade-test: $(RELEASE_PROGRAM) $(OLDER_PROGRAM) build ## take busy servers of the last release up and back, and stopped ones of 0.8.0 straight to this code
	RELEASE_PROGRAM='$(abspath $(RELEASE_PROGRAM))' OLDER_PROGRAM='$(abspath $(OLDER_PROGRAM))' $(UNITTEST) tests/releases

record-release: $(RELEASE_PROGRAM) ## record the answers of the commit RELEASE, for replay-test
	PROGRAM='$(abspath $<)' $(PYTHON) tests.replay --record

fixed-address-test: build ## lead Ansible, opsdroid and Apprise to the chat, as the manual says (caddy; pip install ansible apprise 'opsdroid[connector-slack]' 'setuptools<80')
	unshare --map-root-user --net --mount $(PYTHON) unittest --verbose tests.long.fixed_address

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
