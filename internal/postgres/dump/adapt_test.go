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
		"several lines":     "✗CREATE EVENT TRIGGER a ON sql_drop\n✗   EXECUTE FUNCTION f();\nSELECT 1;\n",
		"rows of an extension": "✗CREATE EXTENSION IF NOT EXISTS pg_cron WITH SCHEMA pg_catalog;\n" +
			"✗COPY cron.job (a) FROM stdin;\n✗it's\n✗\\.\n✗SELECT pg_catalog.setval('\"cron\".id', 1);\n" +
			"COPY public.job (a) FROM stdin;\ncron.job\n\\.\n",
		"an app's own schema": "COPY vault.secrets (a) FROM stdin;\n1\n\\.\n",
		"a needed extension":  "CREATE EXTENSION IF NOT EXISTS postgis WITH SCHEMA public;\n",
		"policies": "✗CREATE POLICY a ON b.c FOR SELECT TO d, \"e f\" USING (true);\n" +
			"CREATE POLICY a ON b.d TO PUBLIC;\nCREATE POLICY a ON b.e USING (f SIMILAR TO g);\n",
		"a forced policy": "ALTER TABLE ONLY b.c FORCE ROW LEVEL SECURITY;\nCREATE POLICY a ON b.c TO d USING (e);\n",
		"objects on an extension's table": "✗CREATE EXTENSION IF NOT EXISTS pg_cron WITH SCHEMA pg_catalog;\n" +
			"✗CREATE POLICY job_1 ON cron.job USING (true);\n✗CREATE INDEX job_2 ON cron.job (a);\n" +
			"CREATE INDEX job_3 ON public.job (a);\n",
		"a transaction": "BEGIN;\nSELECT 1;\nCOMMIT;\n",
		"clean and create": first + "✗\\restrict abc\n✗DROP TABLE a;\n-- Name: a\n✗CREATE DATABASE a LOCALE = 'C';\n" +
			"✗\\connect a\n✗\\connect a\nALTER TABLE a ADD b int;\n" + last + "✗\\unrestrict abc\n",
	} {
		var got strings.Builder
		err := adapt(&got, bufio.NewReader(strings.NewReader(strings.ReplaceAll(text, "✗", ""))), &filter{})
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
		err := adapt(&strings.Builder{}, bufio.NewReader(strings.NewReader(text)), &filter{})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}
