package hash_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"gostore/common/hash"
)

// This example shows a hash in both formats: for clients, and for file names.
func Example() {
	h := hash.Of([]byte("this is object test3"))
	fmt.Println(h)
	fmt.Println(h.Hex())
	// Output:
	// GYqqAdFPt+CScnUDc0/Gcu3kwcWmOADKNYpiZtdbgsM=
	// 198aaa01d14fb7e092727503734fc672ede4c1c5a63800ca358a6266d75b82c3
}

func ExampleFromHeader() {
	header := http.Header{"Digest": {"MD5=x,SHA-256=GYqqAdFPt+CScnUDc0/Gcu3kwcWmOADKNYpiZtdbgsM="}}
	announced, err := hash.FromHeader(header)
	fmt.Println(announced == hash.Of([]byte("this is object test3")), err)

	_, err = hash.FromHeader(http.Header{"Digest": {"SHA-256=incorrecthash"}})
	fmt.Println(errors.Is(err, hash.ErrInvalid))

	// Output:
	// true <nil>
	// true
}

// A Reader never returns the last bytes of wrong content.
func ExampleReader() {
	want := hash.Of([]byte("right"))
	for _, content := range []string{"right", "wrong"} {
		got, err := io.ReadAll(hash.NewReader(strings.NewReader(content), want, int64(len(content))))
		fmt.Printf("%q %v\n", got, err)
	}
	// Output:
	// "right" <nil>
	// "" wrong SHA-256: the content has iBCtWB5Z8rw5KLJhcHpxMI9+E56wSCA2bcTVwY2YAiU=, not JwQvTm7KfQsqfuQCbfLs+lHTM55tEiqgmRGOzYVjutk=
}
