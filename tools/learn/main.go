// Command learn teaches a chapter in labs. In a lab you write functions until their tests pass:
//
//	go run ./tools/learn              lists the labs of all chapters and your progress
//	go run ./tools/learn start v5     creates mine/v5: chapter 5 without these functions
//	go run ./tools/learn read         prints the next lab's task and the code that you need to know
//	go run ./tools/learn test         tests the labs in order until one fails; -watch repeats it after each change
//	go run ./tools/learn hint         prints one more hint for that lab
//	go run ./tools/learn diff         compares your code with ours
//	go run ./tools/learn solve        writes our code for you; --all does it for all red labs
//
// A command uses the chapter that you tested last. `learn test v5` selects another one, and `learn
// diff v5 2` its second lab. Texts are in the language of the locale; -lang en or -lang zh selects
// one.
//
// test repeats the unit tests of a green lab with the race detector, if the machine has it.
//
// labs/vN.yaml lists the labs of a chapter. mine/vN is a copy of the chapter. It uses the modules
// common, tests and tools of go-store.
// `learn start rs` does the same with tools/rs, for docs/reed-solomon.md.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"

	"gostore/tools/locale"
)

const usage = `go run ./tools/learn            list the labs of all chapters and your progress
go run ./tools/learn start v5   create mine/v5: chapter 5 without the functions that you write
go run ./tools/learn read       print the next lab's task and the code that you need to know
go run ./tools/learn test       test the labs until one fails; -watch repeats it after each change
go run ./tools/learn hint       print one more hint
go run ./tools/learn diff       compare your code with ours
go run ./tools/learn solve      write our code for you; -all does it for all red labs

A command uses the chapter that you tested last and its first red lab. "diff v5 2" selects lab 2 of
chapter 5. -lang en and -lang zh select the language.
`

const usageZh = `go run ./tools/learn            列出各章的实验和你的进度
go run ./tools/learn start v5   生成 mine/v5：第 5 章的代码，其中要由你来写的函数是空的
go run ./tools/learn read       显示下一个实验的任务和要先读的代码
go run ./tools/learn test       依次测试各个实验，到第一个失败为止；加 -watch 则每次修改后重新测试
go run ./tools/learn hint       再给一条提示
go run ./tools/learn diff       比较你的代码和我们的代码
go run ./tools/learn solve      替你写好这个实验；加 -all 则写好所有没通过的实验

不写章和实验，就是最近测试的那一章里第一个没通过的实验；diff v5 2 指第 5 章的实验 2。
-lang en 或 -lang zh 选择语言。
`

// errRed means that a test failed. Its output has been printed.
var errRed = errors.New("a lab is red")

var errUsage = errors.New("invalid arguments")

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()

	err := run(ctx, os.Args[1:])
	if err == nil || ctx.Err() != nil {
		return
	}

	if !errors.Is(err, errRed) {
		fmt.Fprintln(os.Stderr, "error:", strings.ReplaceAll(err.Error(), "\n", "; "))
	}
	if errors.Is(err, errUsage) {
		os.Exit(2)
	}
	os.Exit(1)
}

// user is the reader who runs learn.
type user struct {
	root     string // of go-store; absolute
	mine     string // contains the user's copies of chapters
	language string // en or zh
	out      io.Writer
	race     *bool // whether the race detector works; nil until it is needed
}

// say returns the text in the user's language.
func (u *user) say(en, zh string, args ...any) string {
	return fmt.Sprintf(locale.Text{En: en, Zh: zh}.In(u.language), args...)
}

func (u *user) print(texts ...string) {
	fmt.Fprint(u.out, strings.Join(texts, "")) //nolint:errcheck // nowhere to report it
}

// dirOf returns the directory of the user's copy of a chapter.
func (u *user) dirOf(chapter string) string { return filepath.Join(u.mine, chapter) }

// courseFile returns the path of the file that lists the labs of a chapter.
func (u *user) courseFile(chapter string) string {
	return filepath.Join(u.root, labsDir, chapter+".yaml")
}

// command is a parsed command line.
type command struct {
	name       string // such as test; empty to list all labs
	chapter    string // empty for the one tested last
	lab        int    // from 1; 0 for the first red one
	all, watch bool
}

func run(ctx context.Context, args []string) error {
	u := &user{out: os.Stdout}
	c, err := u.parse(args)
	if errors.Is(err, flag.ErrHelp) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errUsage, err)
	}

	u.root, err = findRoot()
	if err != nil {
		return err
	}
	u.mine = filepath.Join(u.root, "mine")
	return u.do(ctx, c)
}

// parse reads a command line, and sets the user's language.
func (u *user) parse(args []string) (c command, err error) {
	flags := flag.NewFlagSet("learn", flag.ContinueOnError)
	flags.Usage = func() { u.print(u.say(usage, usageZh)) }
	flags.StringVar(&u.language, "lang", locale.Language(), "")
	flags.BoolVar(&c.all, "all", false, "")
	flags.BoolVar(&c.watch, "watch", false, "")

	// Parse stops at the first argument that is not a flag, but more flags may follow.
	for {
		if err := flags.Parse(args); err != nil {
			return c, err
		}
		if flags.NArg() == 0 {
			return c, nil
		}

		c.addArgument(flags.Arg(0))
		args = flags.Args()[1:]
	}
}

// addArgument takes a number as the lab, the first word as the name,
// and a later word as the chapter.
func (c *command) addArgument(arg string) {
	arg = strings.TrimSuffix(arg, "/") // a shell adds it when it completes a directory

	number, err := strconv.Atoi(arg)
	switch {
	case err == nil:
		c.lab = number
	case c.name == "":
		c.name = arg
	default:
		c.chapter = arg
	}
}

// findRoot returns the root of go-store.
// It works in every directory below the root, including those in mine/.
func findRoot() (string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", err
	}

	for dir != filepath.Dir(dir) {
		if isRoot(dir) {
			return dir, nil
		}
		dir = filepath.Dir(dir)
	}
	return "", errors.New("run this in the directory of go-store")
}

// isRoot reports whether dir contains chapter 1 itself, and not the user's copy of it.
func isRoot(dir string) bool {
	if filepath.Base(dir) == "mine" {
		return false
	}
	_, err := os.Stat(filepath.Join(dir, "v1", "go.mod"))
	return err == nil
}

func (u *user) do(ctx context.Context, c command) error {
	switch c.name {
	case "":
		return u.list()
	case "start":
		if c.chapter == "" {
			return errors.New(u.say("which chapter? go run ./tools/learn start v1",
				"哪一章？例如 go run ./tools/learn start v1"))
		}
		return u.begin(ctx, c.chapter)
	default:
		return u.doInCopy(ctx, c)
	}
}

// doInCopy runs a command that needs the user's copy of a chapter.
func (u *user) doInCopy(ctx context.Context, c command) error {
	mine, err := u.open(c.chapter)
	if err != nil {
		return err
	}

	if c.lab > len(mine.Labs) {
		return errors.New(u.say("%s has %d labs", "%s 有 %d 个实验", mine.chapter, len(mine.Labs)))
	}
	lab := mine.choose(c.lab)

	switch c.name {
	case "test":
		if c.watch {
			return u.watch(ctx, mine)
		}
		return u.test(ctx, mine)
	case "read":
		return u.read(mine, lab)
	case "hint":
		return u.hint(mine, lab)
	case "diff":
		return u.diff(ctx, mine, lab)
	case "solve":
		return u.solve(mine, lab, c.all)
	default:
		return errors.New(u.say("unknown command %q: use start, read, test, hint, diff or solve",
			"未知命令 %q，可用的命令有 start、read、test、hint、diff 和 solve", c.name))
	}
}
