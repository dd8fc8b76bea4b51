# The course: the other small programs, the labs and the handout.

# A programming lab. For `make grade`: the student's folder, 1 for JSON, and the one run to replay.
LAB =
FROM =
JSON =
REPLAY =
# For `make grade-class`: the labs and projects, and the seconds that one build or one grader may take.
TASKS =
LIMIT =
# Where `make handout` writes.
TO = student/handout
# Where `make playground` writes, and its compiler. CODE=0 leaves out the functions' source, which solves labs and projects.
BUILT = $(or $(CARGO_TARGET_DIR),target)
PAGE = $(BUILT)/playground.html
CODE = 1
WASM_RUSTC ?= rustc
WASM = wasm32-unknown-unknown
HAS_WASM = test -d "$$('$(WASM_RUSTC)' --print target-libdir --target $(WASM))" || \
  { echo 'The playground needs: rustup target add $(WASM)' >&2; false; }
COURSE = cargo run --quiet --locked --package course --

.PHONY: total-order1 total-order2 total-order3 total-order-client textbook-raft1 textbook-raft2 textbook-raft3
.PHONY: textbook-raft-client gossip labs lab grade handout course-test textbooks-test labs-check textbook-raft-sim handout-check
.PHONY: textbook-lock textbook-failover-test submit grade-class class-test downloads-test
.PHONY: course-cross-check gossip1 gossip2 gossip3 gossip-client experiment playground playground-test playground-sim textbook-copy-test

##@ For students

total-order1: ## run one node of the small total order; also total-order2, total-order3 and total-order-client
total-order1 total-order2 total-order3:
	@exec cargo run --quiet --locked --package textbook-total-order -- server $(@:total-order%=%) $(OPTIONS)

total-order-client:
	@exec cargo run --quiet --locked --package textbook-total-order -- client $(call quote,$(or $(NAME),guest)) $(OPTIONS)

textbook-raft1: ## run one node of the small Raft; also textbook-raft2, textbook-raft3 and textbook-raft-client
textbook-raft1 textbook-raft2 textbook-raft3:
	@exec cargo run --quiet --locked --package textbook-raft -- server $(@:textbook-raft%=n%) $(OPTIONS)

textbook-raft-client:
	@exec cargo run --quiet --locked --package textbook-raft -- client $(call quote,$(or $(NAME),guest)) $(OPTIONS)

gossip1: ## run one node of the chat on gossip; also gossip2, gossip3 and gossip-client
gossip1 gossip2 gossip3:
	@exec cargo run --quiet --locked --package textbook-gossip -- server $(@:gossip%=n%) $(OPTIONS)

gossip-client:
	@exec cargo run --quiet --locked --package textbook-gossip -- client $(call quote,$(or $(NAME),guest)) $(OPTIONS)

gossip: ## simulate a mesh, flooding and trees; OPTIONS="50 10" is 50 nodes that lose 10 % of their messages
	@cargo run --quiet --locked --package textbook-gossip -- $(OPTIONS)

labs: ### list the programming labs
	@$(COURSE) list

lab: ## begin the lab LAB: a copy of the code in student/, with one part removed
	@$(COURSE) start $(call quote,$(LAB))

grade: ## judge your solution of LAB; JSON=1 is for teachers, FROM= names another folder
	@$(COURSE) grade $(call quote,$(LAB)) $(if $(FROM),$(call quote,--from=$(FROM))) $(if $(filter-out 0,$(JSON)),--json) $(if $(REPLAY),$(call quote,--replay=$(REPLAY)))

submit: ### in the copy of a lab, pack your work into submission.zip and grade that; a handout has this target too
	@$(COURSE) submit $(foreach task,$(TASKS),$(call quote,$(task)))

experiment: ## run the code of LAB on threads; OPTIONS= is the number that its task names
	@cargo run --quiet --locked --package textbook-grader --no-default-features --example experiment -- $(call quote,$(LAB)) $(OPTIONS)

##@ For teachers

# WASM_RUSTC may be older than rust-toolchain.toml: the one of .ci/tools is, because conda-forge has no later one.
playground: ### write one page that runs the small programs in a browser
	@$(HAS_WASM)
	@RUSTC='$(WASM_RUSTC)' cargo rustc --quiet --locked --ignore-rust-version --package playground --lib --crate-type cdylib --target $(WASM) \
	  --target-dir '$(BUILT)/wasm' --release --config 'profile.release.opt-level="s"' -- -C strip=symbols
	@cargo run --quiet --locked --package playground -- page '$(BUILT)/wasm/$(WASM)/release/playground.wasm' $(call quote,$(PAGE)) \
	  $(if $(filter 0,$(CODE)),--without-code)

handout: ## write a repository for students to TO=student/handout: labs and projects, without solutions
	@$(COURSE) handout $(call quote,$(TO))
	@$(HAS_WASM) && $(MAKE) --no-print-directory playground CODE=0 PAGE=$(call quote,$(TO)/playground.html) || \
	  echo 'The handout lacks only the playground. Add it with: make playground CODE=0' $(call quote,PAGE="$(TO)/playground.html")

grade-class: ### grade the zip or folder FROM into a table and reports in TO=student/grades; TASKS="election raft" selects
	@$(COURSE) grade-class $(call quote,--from=$(value FROM)) $(if $(filter file,$(origin TO)),,$(call quote,--to=$(value TO))) \
	  $(if $(LIMIT),$(call quote,--limit=$(LIMIT))) $(foreach task,$(TASKS),$(call quote,$(task)))

##@ Tests of the course

course-test: ## check the graders of the textbook's labs and of the projects, and the handout
	@for lab in framing vector-clock hold-back failure-detector election total-order gossip; do $(COURSE) check $$lab || exit 1; done
	$(PYTHON) unittest --verbose course.tests.whole_class.Quick course.tests.downloads.Quick
	@$(MAKE) --no-print-directory projects-check handout-check

class-test: ## grade a class of 20 right, wrong, broken and hanging submissions, with an interruption
	$(PYTHON) unittest --verbose course.tests.whole_class.Twenty

downloads-test: ## grade a class of 30 as Moodle and as Canvas deliver it, in opposite orders
	$(PYTHON) unittest --verbose course.tests.downloads.Thirty

playground-test: playground ## play each story and challenge in Chromium, and compare the stories with the native run
	$(UNITTEST) course/playground/tests

playground-sim: ## check 1,000 random runs of the playground's Raft with all rules, and 500 with one removed
	RUNS=1000 cargo test --locked --package playground --lib random_runs -- --nocapture

textbooks-test: ## run the tests of all four small programs, and of the labs' grader
	cargo test --locked --package 'textbook*'

textbook-copy-test: ## copy textbook/ out of the repository, and run its tests, its lints and its three nodes there
	$(PYTHON) unittest --verbose course/tests/textbook_copy.py course/tests/textbook_input.py

textbook-failover-test: ## kill and pause the textbook's nodes while three clients write; SEEDS=200 takes five minutes, SEEDS=17-17 repeats one
	SEEDS=$(if $(filter file,$(origin SEEDS)),200,$(SEEDS)) cargo test --locked --package textbook --test textbook failover:: -- --nocapture

textbook-lock: ## write textbook/Cargo.lock, which only a copy of that folder uses, from the workspace's versions
	@copy=$$(mktemp -d) && trap 'rm -rf "$$copy"' EXIT && cp -R textbook/Cargo.toml textbook/src textbook/tests Cargo.lock "$$copy" && \
	  cargo update --quiet --workspace --manifest-path "$$copy/Cargo.toml" && cp "$$copy/Cargo.lock" textbook

labs-check: ## check that each lab passes the real code, and fails the empty and the wrong solutions
	@$(COURSE) check $(call quote,$(LAB))

textbook-raft-sim: ## simulate the small Raft with 1,000 seeds, and let porcupine-rs judge the histories
	cargo test --locked --package textbook-raft --features linearizability \
	  --config profile.dev.package.textbook-raft.opt-level=2 simulation -- --nocapture

handout-check: ## check that a new handout builds, and that its graders work
	@exec scripts/check-handout.sh

course-cross-check: ## cargo check of the textbooks and the course (rustup target add x86_64-pc-windows-msvc aarch64-apple-darwin)
	cargo check --locked --all-targets --package 'textbook*' --package course --package project-grader \
	  --target x86_64-pc-windows-msvc --target aarch64-apple-darwin
