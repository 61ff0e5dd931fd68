// Package shellwords quotes words for a POSIX shell.
package shellwords

import (
	"strings"

	"devctl/internal/base/lists"
)

// Quote returns text that a shell reads as this one word.
func Quote(word string) string { return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'" }

// Join returns text that a shell splits into these words.
func Join(words []string) string { return strings.Join(lists.Map(words, Quote), " ") }

// Readable is Quote for commands that people read. It only quotes a word that needs it.
func Readable(word string) string {
	if word == "" || strings.ContainsFunc(word, isSpecial) {
		return Quote(word)
	}
	return word
}

func isSpecial(r rune) bool {
	letter := 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z'
	return !letter && !strings.ContainsRune("0123456789/._-+=:@", r)
}
