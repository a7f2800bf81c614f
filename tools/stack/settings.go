package stack

import "os"

// Settings returns the names of the environment variables that select the servers.
func Settings() []string {
	return []string{
		"STACK",
		"RABBITMQ_SERVER", "ES_SERVER",
		"RABBITMQ_IMAGE", "ES_IMAGE", "OPENSEARCH_IMAGE", "TESTCONTAINERS_HUB_IMAGE_NAME_PREFIX",
		"DOCKER_HOST", "DOCKER_CONTEXT",
	}
}

// ShowSettings makes `go test` run again after one of the Settings has changed, instead of printing
// "(cached)". The go command watches only the variables that a test reads while it runs: not those
// that TestMain reads before, nor those of a child process.
func ShowSettings() {
	for _, name := range Settings() {
		os.Getenv(name)
	}
}

// Forced returns the value of STACK, which may be "". It calls ShowSettings.
func Forced() Way {
	ShowSettings()
	return Way(os.Getenv("STACK"))
}
