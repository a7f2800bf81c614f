// Command site builds the course as a website that needs no server. Run it in the root:
//
//	go run ./tools/site -o DIR
//
// Then open DIR/index.html, or publish DIR. Package course says what is in it.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"

	"gostore/tools/course"
)

func main() {
	dir := flag.String("o", "", "write the site to this `directory`")
	repository := flag.String("repository", "", "the `URL` that the pages tell readers to clone")
	flag.Parse()
	if *dir == "" || flag.NArg() > 0 {
		flag.Usage()
		os.Exit(2)
	}
	site := course.New(context.Background(), ".")
	site.Repository = *repository
	files, err := site.Write(*dir)
	if err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
	fmt.Printf("%d files; open %s\n", files, filepath.Join(*dir, "index.html"))
}
