package s3

import (
	"strings"

	"gostore/tests/suite"
)

// IDOf returns the version ID in a response.
func IDOf(got suite.Answer) string { return got.Header.Get("X-Amz-Version-Id") }

// NumberOf returns a version ID without the fingerprint that chapter 12 appends.
func NumberOf(id string) string {
	number, _, _ := strings.Cut(id, "-")
	return number
}

// NumbersOf applies NumberOf to each ID.
func NumbersOf(ids []string) (numbers []string) {
	for _, id := range ids {
		numbers = append(numbers, NumberOf(id))
	}
	return numbers
}
