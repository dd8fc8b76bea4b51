# The graders of the projects.

# A project and one of its stages.
PROJECT =
STAGE =
# For `make projects-bench`: another build of the grader.
BASELINE =

.PHONY: project projects-check projects-test projects-verdicts projects-rules projects-fields projects-bench project-grader course-verdicts

##@ For students

project: ## grade PROGRAM as a solution of PROJECT=node or raft; STAGE= is one stage, JSON=1 is for teachers
	@cargo run --quiet --locked --package project-grader -- '$(PROJECT)' $(STAGE) $(if $(filter-out 0,$(JSON)),--json) \
	  $(if $(ONLY),--only "$$ONLY") $(if $(SEED),--seed '$(SEED)') $(if $(filter file undefined,$(origin SEEDS)),,--seeds '$(SEEDS)') \
	  --program $(if $(filter file,$(origin PROGRAM)),,$(PROGRAM))

##@ Tests of the course

projects-check: projects-test ## check that each stage of the projects passes the real code ROUNDS=1 times, and names typical mistakes
	@$(COURSE) check-projects '$(or $(ROUNDS),1)'

projects-test: project-grader ## test the simulator of the Raft project, and the replay page in Chromium
	@cargo build --quiet --locked --package textbook-raft
	$(UNITTEST) course/projects/tests

projects-verdicts: project-grader ## grade a wrong solution for each clause, and the right ones, ROUNDS=1 times; ONLY= selects by name
	@python3 -B course/projects/tests/verdicts.py --rounds '$(or $(ROUNDS),1)' "$$ONLY"

projects-rules: project-grader ## break each rule of both protocols once, in its whole stage, and grade the right solutions ROUNDS=10 times
	@python3 -B course/projects/tests/rules.py --rounds '$(or $(ROUNDS),10)'

projects-fields: project-grader ## get each field of both protocols wrong five times, and grade the right solutions ten times; ONLY= selects
	@python3 -B course/projects/tests/fields.py "$$ONLY"

course-verdicts: projects-verdicts labs-check ## grade every wrong solution of the course; course-test takes a sample of them
	@$(COURSE) check-projects '$(or $(ROUNDS),1)' --all

projects-bench: project-grader ## time one Raft with processes and in the simulator; BASELINE= compares with another grader
	@python3 -B course/projects/tests/bench.py $(if $(BASELINE),$(call quote,$(BASELINE)))

project-grader:
	@cargo build --quiet --locked --package project-grader
