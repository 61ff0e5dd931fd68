package secrets_test

import (
	"maps"
	"testing"

	"devctl/internal/ops/secrets"
	"devctl/internal/ops/variables"
)

// TestVariablesAreReadBack tries all short texts of the characters that mean something in a .env file.
func TestVariablesAreReadBack(t *testing.T) {
	all := []string{""}
	for i := 0; len(all[i]) < 4; i++ {
		for _, c := range "\\\"'$\n\r\t #{0nA" {
			all = append(all, all[i]+string(c))
		}
	}
	all = append(all, "${A:-b} $(c) `d`", "\ufeffä\u00a0\u0085\u2028", "-----BEGIN-----\nredis-app=x\n-----END-----\n", `\0101\c`)

	for _, value := range all {
		want := map[string]string{"A": value, "B": "next"}
		text := secrets.FormatVariables(want)
		if got, err := variables.Parse(text); !maps.Equal(got, want) {
			t.Fatalf("%q is written as %q, and read as %q, %v", value, text, got, err)
		}
	}
}
