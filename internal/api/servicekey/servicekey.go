// Package servicekey reads and rotates a stack's api.SecretServiceKey.
//
// Generated secrets derive from that key, and databases keep them. So a rotation replaces nothing. It appends a new
// key for all that is created later, and the marks of the generated secrets that must keep their values:
//
//	FIRST keep:MARK keep:MARK key:SECOND
package servicekey

import (
	"crypto/rand"
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/secretfile"
)

// SecretMarks has the marks of the generated secrets in a backup, separated by spaces. A recovered stack keeps them,
// because its apps may only be deployed after a rotation.
const SecretMarks = "generated-marks"

// SecretDataMarks has the DataMarks of a stack as JSON.
const SecretDataMarks = "generated-marks-of-data"

// DataMarks are the marks of the generated secrets with which services have used volumes and databases: by the data, and
// then by the secret's service and name. They outlive the services, because the data may need the same secrets again.
type DataMarks map[string]map[string]string

// ParseDataMarks reads the value of SecretDataMarks, which may be empty. A damaged one must not stop backups or
// deployments, so it counts as empty too.
func ParseDataMarks(text string) DataMarks {
	var marks DataMarks
	if err := json.Unmarshal([]byte(text), &marks); err != nil || marks == nil {
		return DataMarks{}
	}
	return marks
}

// GeneratedLength is the length of a generated secret, with 4 bits in each character.
const GeneratedLength = 40

const (
	keyLabel      = "key:"
	markLabel     = "keep:"
	generatedWord = "generated\x00"
)

// Generated returns the text whose Hash starts with a generated secret. environment is empty for the stack itself.
func Generated(environment, name string) string { return environment + generatedWord + name }

// isGenerated tells such a text from those that name secrets, which have three parts.
func isGenerated(text string) bool {
	return strings.Contains(text, generatedWord) && strings.Count(text, "\x00") == 1
}

// ring is a parsed key.
type ring struct {
	keys  []string // oldest first
	marks []string
}

func parse(key string) ring {
	words := strings.Split(key, " ")
	r := ring{keys: []string{words[0]}}
	for _, word := range words[1:] {
		if later, isKey := strings.CutPrefix(word, keyLabel); isKey {
			r.keys = append(r.keys, later)
		} else {
			r.marks = append(r.marks, strings.TrimPrefix(word, markLabel))
		}
	}
	return r
}

// Hash returns the api.ServiceHash of a text with the right one of the stack's keys. The names of secrets keep the
// first key, so a rotation restarts no service.
func Hash(key, text string) string {
	r := parse(key)
	chosen := r.keys[0]
	switch id := secretfile.KeyIDIn(text); {
	case text == secretfile.KeyProbe:
		chosen = r.newest()
	case id != "":
		chosen = r.withID(id)
	case isGenerated(text):
		chosen = r.forGenerated(text)
	}
	return api.ServiceHash([]byte(chosen), text)
}

// Hasher returns Hash for one key.
func Hasher(key string) secretfile.Hash {
	return func(text string) (string, error) { return Hash(key, text), nil }
}

func (r ring) newest() string { return r.keys[len(r.keys)-1] }

// withID returns the first key if none has the ID. The value then fails to decrypt.
func (r ring) withID(id string) string {
	for _, key := range r.keys {
		if own, _ := secretfile.KeyID(Hasher(key)); own == id { // a Hasher does not fail
			return key
		}
	}
	return r.keys[0]
}

func (r ring) forGenerated(text string) string {
	for _, key := range r.keys {
		value := api.ServiceHash([]byte(key), text)[:GeneratedLength]
		if slices.Contains(r.marks, markOf(value)) {
			return key
		}
	}
	return r.newest()
}

var generatedValue = regexp.MustCompile(`^[0-9a-f]{40}$`)

func markOf(value string) string { return api.HashOf("generated secret " + value)[:12] }

// Mark returns the mark of a service's secret, and reports whether that may be a generated one.
func Mark(value string) (mark string, generated bool) {
	return markOf(value), generatedValue.MatchString(value)
}

// Rotate returns the next key. The generated secrets with these marks keep their values.
func Rotate(key string, marks []string) string {
	known := parse(key).marks
	for _, mark := range marks {
		if !slices.Contains(known, mark) {
			key += " " + markLabel + mark
		}
	}
	return key + " " + keyLabel + rand.Text()
}

// IsRotated reports whether a key is the result of Rotate.
func IsRotated(key string) bool { return len(parse(key).keys) > 1 }

// Contains reports whether key is former, or follows from it by rotations. All keys contain the empty one.
func Contains(key, former string) bool {
	return former == "" || key == former || strings.HasPrefix(key, former+" ")
}
