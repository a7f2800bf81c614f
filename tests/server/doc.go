// Package server tests the life of "gostore server" with the real program: its first start, its
// settings and secrets, and what it withstands. The tests read /proc, so they run only on Linux.
//
// Two tests run without flags. The others run in CI, and if -run selects them:
//
//	go test ./tests/server -run .
//	go test ./tests/server -run TestStorm -v -timeout 1h -args -storm 20m -seed 7
package server
