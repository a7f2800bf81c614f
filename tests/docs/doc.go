// Package docs checks that the pages of this repository agree with the code. Its tests read
// the READMEs and docs/, in English and Chinese, and CONTRIBUTING.md. They fail when a page is wrong
// or outdated:
//
//	go test ./tests/docs -run .                 everything, from the root
//	go test ./tests/docs                        all but the sessions and bugs
//	go test ./tests/docs -run TestSessions/03   the sessions of one chapter
//	go test ./tests/docs -run TestQuotes -update  updates quoted code, in both languages
//
// The info string of a fenced block says what the block quotes; readers do not see it:
//
//	console          what is typed in terminal 2, a shell in the root of the repository, and what it
//	                 prints. It runs against the chapter.
//	console 1        the same in terminal 1, or 3, where a program keeps running: the test waits
//	                 for its output. A block without a line that begins with "$ " is more of that
//	                 output. ^C is Ctrl-C.
//	shellsession     like console, but in the manual. manual_test.go runs it as root on a machine with
//	                 systemd, or metadata_test.go, full_test.go and drill_test.go against the real servers.
//	                 minio_test.go, server_test.go, growing_test.go and backups_test.go run those of their pages
//	go FILE NAME     a function, method (Type.Name), type or constant of the file
//	go FILE in NAME  an excerpt of it. Its comments are the page's own, and one that begins with "// …"
//	                 stands for omitted code
//	diff FILE in NAME
//	                 a bug: the line after "-" becomes the line after "+". Other lines are context
//	console broken   a go test command that fails with the bug before it, and what it prints
//	text FILE        consecutive lines of a file, possibly in a comment
//	sh               commands that readers may run elsewhere; not run here, but a lesson's have a button on the
//	                 page that startup.sh serves. Those of minio.md are run, and so is its python block
//
// In output, <name> is a placeholder for text that varies. <date>, <time>, <number>, <n>, <pid> and
// <address> may differ each time. Any other name has one value throughout the page and can be used
// in commands after it was printed. <pid of NAME> in a command is the process id that startup.sh
// has printed for the service of that name, or at the address that is the value of NAME.
//
// Commands are rewritten to use other ports and directories than the pages, and their output is
// rewritten back, so that a reader's own store is not touched.
package docs
