package dump

import (
	"bufio"
	"regexp"
	"strings"
	"testing"
)

const (
	first = "-- PostgreSQL database dump\n"
	last  = "-- PostgreSQL database dump complete\n"
)

func TestAdapt(t *testing.T) {
	t.Parallel()
	dropped := regexp.MustCompile(`(?m)^✗.*$`)
	for name, text := range map[string]string{
		"owners and rights": "SELECT 1;\n✗ALTER TABLE a OWNER TO \"old one\";\n✗GRANT ALL ON a TO b;\r\nALTER TABLE a ADD b int;",
		"rows":              "COPY a (b) FROM stdin;\nGRANT a TO b;\nit's\n\\.\n✗GRANT a TO b;\n",
		"a function":        "CREATE FUNCTION f() AS $_$ $$;\nGRANT a TO b;\n$_$;\n✗ALTER FUNCTION f() OWNER TO b;\n",
		"strings":           "SELECT 'a'';\nGRANT a TO b;\n\\', E'''\\';\nGRANT a TO b;\n', a$b$, date'\\';\n✗GRANT a TO b;\n",
		"comments":          "SELECT 1; -- it's\n/* /* */ ' */\n✗GRANT a TO b;\n",
		"two in a line":     "GRANT a TO b; CREATE TABLE c ();\n",
		"a transaction":     "BEGIN;\nSELECT 1;\nCOMMIT;\n",
		"clean and create": first + "✗\\restrict abc\n✗DROP TABLE a;\n-- Name: a\n✗CREATE DATABASE a LOCALE = 'C';\n" +
			"✗\\connect a\n✗\\connect a\nALTER TABLE a ADD b int;\n" + last + "✗\\unrestrict abc\n",
	} {
		var got strings.Builder
		err := adapt(&got, bufio.NewReader(strings.NewReader(strings.ReplaceAll(text, "✗", ""))))
		if want := dropped.ReplaceAllString(text, ""); err != nil || got.String() != want {
			t.Errorf("%s: got %q and %v, want %q", name, &got, err, want)
		}
	}
}

func TestAdaptRefuses(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"":                                      "no statements",
		"-- nothing\n":                          "no statements",
		first + "CREATE TABLE a ();\n":          "incomplete",
		"COPY a (b) FROM stdin;\n1\n":           "incomplete",
		"BEGIN;\nCREATE TABLE a ();\n":          "incomplete",
		"-- PostgreSQL database cluster dump\n": "several databases",
		"\\connect a\n\\connect b\n":            "several databases",
	} {
		err := adapt(&strings.Builder{}, bufio.NewReader(strings.NewReader(text)))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}
