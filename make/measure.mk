# Benchmarks and other measurements.

# What is measured; empty: everything.
WORKLOADS =
# Another build of roundtable, with which `make pages` compares.
OLD =
# The profile of the packages. PROFILE=release builds sooner, and gives the figures of docs/reference/performance.md.
PROFILE = dist
MEASURE = cargo run --profile $(PROFILE) --quiet --locked --package roundtable-lab

.PHONY: bench bench-interfaces floods bench-peers bench-team costs-bench growth history scale pages search-bench files-bench import-bench timers-bench large-rooms-bench sites-scale sites-bench allocator-bench

##@ Measurements

bench: ## how fast servers are, and what the machine could do; WORKLOADS=writes is only that
	@$(MEASURE) -- bench $(WORKLOADS) --design '$(DESIGN)'

bench-interfaces: PROFILE = release
bench-interfaces: ## time each feature through each interface at two sizes, for some 20 minutes; OPTIONS='--runs 1 thread:' is one shape (Linux)
	@cargo build --profile $(PROFILE) --locked
	@PROGRAM="$${CARGO_TARGET_DIR:-target}/$(PROFILE)/roundtable" exec $(PYTHON) tests.long.interfaces $(OPTIONS)

floods: PROFILE = release
floods: ## check that HTTP requests of strangers, and of a bot, cause no election and disconnect nobody, for some 40 seconds
	@cargo build --profile $(PROFILE) --locked
	@PROGRAM="$${CARGO_TARGET_DIR:-target}/$(PROFILE)/roundtable" exec $(PYTHON) tests.long.floods

bench-peers: ## run Roundtable in turn with Debian's redis-server, nats-server, etcd-server and inspircd, for some eight minutes
	@$(MEASURE) -- bench peers $(WORKLOADS) $(OPTIONS)

bench-team: ## measure the delay for people with accounts, WebSocket and TLS, how many three servers carry, and the failover of a crowd
	@MALLOC_ARENA_MAX=2 GLIBC_TUNABLES=glibc.malloc.tcache_count=0 $(MEASURE) -- bench team $(OPTIONS)

costs-bench: ## compare what each kind of request costs with 800 and with 8,000 people
	$(RELEASE_TEST) --lib colleagues::costs -- --ignored --nocapture

allocator-bench: ## compare the memory for 8,000 people with the package's allocator variables and without them (Linux)
	@cargo build --profile $(PROFILE) --locked --package roundtable --package roundtable-lab
	@exec $(PYTHON) tests.long.allocator_bench "$${CARGO_TARGET_DIR:-target}/$(PROFILE)" $(OPTIONS)

growth: ## measure how cost grows, for some five minutes: tables, and a picture in target/growth.svg
	@$(MEASURE) -- bench growth --design '$(DESIGN)' --into "$${CARGO_TARGET_DIR:-target}"

history: ## measure raft with 1 and 10 million messages, for some twenty minutes: memory, start, disk, search and catch-up
	@MALLOC_ARENA_MAX=2 $(MEASURE) -- bench history $(OPTIONS)

scale: ## traffic of an idle cluster, by the number of servers
	$(LABORATORY) --example scale

pages: ## time the chat page with 50 rooms of a million messages, scrolling through 10,000, and pasting; OLD=PROGRAM compares
	@cargo build --profile $(PROFILE) --locked
	TIMED=1 MESSAGES=1000000 OLD='$(OLD)' PROGRAM="$${CARGO_TARGET_DIR:-target}/$(PROFILE)/roundtable" $(BROWSER_TEST) -k test_speed

search-bench: ## measure recall and noise of the search on the treebanks in the folder TREEBANKS; OPTIONS='--against PROGRAM' compares
	@cargo build --profile $(PROFILE) --locked
	@exec $(PYTHON) tests.long.search_bench "$${CARGO_TARGET_DIR:-target}/$(PROFILE)/roundtable" '$(TREEBANKS)' $(OPTIONS)

files-bench: ## measure memory and the delay of other messages while files of 100 MiB are uploaded (Linux)
	@cargo build --profile $(PROFILE) --locked
	@exec $(PYTHON) tests.long.files_bench "$${CARGO_TARGET_DIR:-target}/$(PROFILE)/roundtable" $(OPTIONS)

import-bench: ## import 100,000 and 1 million messages into three servers, and again while the leader is killed (Linux)
	@cargo build --profile $(PROFILE) --locked
	@exec $(PYTHON) tests.long.import_bench "$${CARGO_TARGET_DIR:-target}/$(PROFILE)/roundtable" $(OPTIONS)

timers-bench: ## compare the time of a write and the memory with 100,000 waiting timers and without (Linux)
	@cargo build --profile $(PROFILE) --locked
	MALLOC_ARENA_MAX=2 PROGRAM="$${CARGO_TARGET_DIR:-target}/$(PROFILE)/roundtable" $(PYTHON) tests.long.timers_bench
	MALLOC_ARENA_MAX=2 PROGRAM="$${CARGO_TARGET_DIR:-target}/$(PROFILE)/roundtable" $(PYTHON) tests.long.timers_bench repeating

large-rooms-bench: ## measure @channel to 5,000 members, catching up on 5,000 votes, and opening a room that ends in 5,000 replies (Linux)
	@cargo build --profile $(PROFILE) --locked
	PROGRAM="$${CARGO_TARGET_DIR:-target}/$(PROFILE)/roundtable" $(PYTHON) tests.long.large_rooms_bench

sites-scale: ## count the messages of 200 simulated sites, and the entries of up to 32; SEEDS=3 runs three seeds
	$(RELEASE_TEST) --lib sites::scale -- --ignored --nocapture

sites-bench: ## time nine servers in three distant sites, and cut them apart for a minute while browsers chat
	@cargo build --profile $(PROFILE) --locked
	TIMED=1 PROGRAM="$${CARGO_TARGET_DIR:-target}/$(PROFILE)/roundtable" $(SITES_TEST) -k Bench
