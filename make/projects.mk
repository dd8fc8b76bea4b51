# The graders of the projects.

# A project and one of its stages.
PROJECT =
STAGE =

.PHONY: project projects-check

##@ For students

project: ## grade PROGRAM as a solution of PROJECT=node or raft; STAGE= is one stage, JSON=1 is for teachers
	@cargo run --quiet --locked --package project-grader -- '$(PROJECT)' $(STAGE) $(if $(filter-out 0,$(JSON)),--json) \
	  --program $(if $(filter file,$(origin PROGRAM)),,$(PROGRAM))

##@ Tests of the course

projects-check: ## check that each stage of the projects passes the real code ROUNDS=1 times, and names typical mistakes
	@$(COURSE) check-projects '$(or $(ROUNDS),1)'
