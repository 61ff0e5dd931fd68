// Package redact removes secrets from texts.
package redact

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"net/url"
	"slices"
	"strings"
	"unicode"
)

// Replacement takes the place of a secret.
const Replacement = "[secret]"

const (
	// shortest is the length of the shortest secret that is masked. Shorter ones occur in any text by chance.
	shortest = 4
	// keyPiece is the length of the shortest piece of a key that is masked.
	keyPiece = 8
	// valuePiece is keyPiece for a variable's value. That may be a URL, whose short pieces also occur in public texts.
	valuePiece = 16
)

// Mask finds secrets in texts, however they are quoted. It also finds their pieces, because output may be cut.
// The zero value finds nothing.
type Mask struct {
	pieces map[int]map[string]bool // by their length
}

// Of returns a mask for the values of variables.
func Of(values ...string) Mask {
	var m Mask
	m.Add(values...)
	return m
}

// Add adds the values of variables.
func (m *Mask) Add(values ...string) {
	for _, value := range values {
		for _, line := range secretLines(value) {
			encoded, _ := json.Marshal(line) // a text cannot fail
			m.addPieces(line, valuePiece)
			m.addPieces(string(encoded), valuePiece)
			m.addPieces(strings.ToLower(line), valuePiece) // as in a hostname
		}
	}
}

// AddKey adds a random secret, such as a password that devctl has generated. The mask also finds it in base64 and in URLs.
func (m *Mask) AddKey(key string) {
	for _, line := range secretLines(key) {
		for _, form := range []string{line, url.PathEscape(line), url.QueryEscape(line)} {
			m.addPieces(form, keyPiece)
		}
		if len(line) < keyPiece {
			continue
		}

		// The base64 form of a text depends on its position in a group of three bytes. Only complete groups are sure to
		// belong to the secret.
		for shift := range 3 {
			encoded := base64.StdEncoding.EncodeToString([]byte(strings.Repeat("\x00", shift) + line))
			first := min(len(encoded), (shift*8+5)/6)
			m.addPieces(encoded[first:len(encoded)/4*4-4], keyPiece)
		}
	}
}

// secretLines returns the lines of a secret. It skips certificates, which may be in the same text as their keys.
func secretLines(secret string) (lines []string) {
	public := false
	for line := range strings.Lines(secret) {
		line = strings.TrimSpace(line)
		switch {
		case strings.HasPrefix(line, "-----"): // the header and footer lines of PEM are not secret
			public = line == "-----BEGIN CERTIFICATE-----"
		case !public:
			lines = append(lines, line)
		}
	}
	return lines
}

func (m *Mask) addPieces(secret string, length int) {
	bare, _ := withoutQuoting(secret)
	length = min(length, len(bare))
	if length < shortest {
		return
	}

	if m.pieces == nil {
		m.pieces = map[int]map[string]bool{}
	}
	if m.pieces[length] == nil {
		m.pieces[length] = map[string]bool{}
	}
	for i := 0; i+length <= len(bare); i++ {
		m.pieces[length][bare[i:i+length]] = true
	}
}

// quoting are the characters that shells, systemd, JSON and YAML add or remove when they quote a word.
const quoting = `\'"$%`

// withoutQuoting returns a text without these characters, and the position that each remaining byte had.
func withoutQuoting(text string) (bare string, positions []int) {
	var b strings.Builder
	for i := range len(text) {
		if strings.IndexByte(quoting, text[i]) < 0 {
			b.WriteByte(text[i])
			positions = append(positions, i)
		}
	}
	return b.String(), positions
}

// span is a part of a text.
type span struct{ start, end int }

// spans returns where a text has secrets, in order and without overlaps.
func (m Mask) spans(text string) []span {
	if len(m.pieces) == 0 {
		return nil
	}

	bare, positions := withoutQuoting(text)
	var found []span
	for length, pieces := range m.pieces {
		for i := 0; i+length <= len(bare); i++ {
			if pieces[bare[i:i+length]] {
				found = append(found, span{positions[i], positions[i+length-1] + 1})
			}
		}
	}
	slices.SortFunc(found, func(a, b span) int { return cmp.Compare(a.start, b.start) })

	var joined []span
	for _, next := range found {
		if last := len(joined) - 1; last >= 0 && next.start < joined[last].end {
			joined[last].end = max(joined[last].end, next.end)
		} else {
			joined = append(joined, next)
		}
	}
	return joined
}

// Find returns the parts of a text that are secret.
func (m Mask) Find(text string) (parts []string) {
	for _, s := range m.spans(text) {
		parts = append(parts, text[s.start:s.end])
	}
	return parts
}

// Text returns the text with Replacement instead of each secret.
func (m Mask) Text(text string) string {
	var b strings.Builder
	written := 0
	for _, s := range m.spans(text) {
		b.WriteString(text[written:s.start])
		b.WriteString(Replacement)
		written = s.end
	}
	if written == 0 {
		return text
	}
	return b.String() + text[written:]
}

// Error returns an error without the secrets in its text. err may be nil.
func (m Mask) Error(err error) error {
	if err == nil || m.Text(err.Error()) == err.Error() {
		return err
	}
	return &maskedError{text: m.Text(err.Error()), cause: err}
}

type maskedError struct {
	text  string
	cause error
}

func (e *maskedError) Error() string { return e.text }
func (e *maskedError) Unwrap() error { return e.cause }

// IsWord reports whether a value is a single word, such as "production". Messages have such words by chance.
func IsWord(value string) bool {
	return len(value) < valuePiece && !strings.ContainsFunc(value, func(r rune) bool { return !unicode.IsLetter(r) })
}

// LikePassword reports whether a value that is not known to be secret may be a password or a token.
func LikePassword(value string) bool { return len(value) >= keyPiece && !IsWord(value) }
