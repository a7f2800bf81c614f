# Shortcuts. README.md and CONTRIBUTING.md say what the commands do.
newest := $(shell ls -d v[0-9]* | sort -V | tail -n 1)

.PHONY: help test lint bench docs site release step run
help: ## list the targets
	@awk -F ':.*## ' '/^[a-z]+:.*## / { printf "make %-7s %s\n", $$1, $$2 }' Makefile

test: ## run the tests; docs/README.md says which
	go test work

lint: ## run gofmt, go vet, golangci-lint and actionlint
	.ci/lint.sh

bench: ## measure the newest chapter
	go run ./tools/bench $(newest)

docs: ## check the pages against the code
	go test ./tests/docs -run .

site: ## build the website in site/
	go run ./tools/site -o site

release: ## build the archives and packages of chapter 12 in dist/
	deploy/package/release.sh

step: ## print the size of the step between chapters
	go run ./tools/chapterdiff

run: ## start the newest chapter; Ctrl-C stops it
	./$(newest)/script/startup.sh
