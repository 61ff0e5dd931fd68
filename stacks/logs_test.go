package stacks

import (
	"fmt"
	"strings"
	"testing"
)

func TestLogsURL(t *testing.T) {
	t.Parallel()
	for value, want := range map[string]string{
		`{url: "https://otlp.example.com/v1/logs"}`:          "main nodes also reach []",
		`{url: "https://otlp.example.com:4318/v1/logs?a=b"}`: "main nodes also reach [{4318 [0.0.0.0/0]}]",
		`{url: "http://10.0.0.7/otlp/v1/logs"}`:              "main nodes also reach [{80 [0.0.0.0/0]}]",
		`{url: "http://loki.internal:3100/otlp/v1/logs"}`:    "main nodes also reach [{3100 [0.0.0.0/0]}]",
		`{url: "http://victorialogs:9428/v1/logs"}`:          "main nodes also reach []",
		`{}`:                               "devctl:logs.url: is missing",
		`https://otlp.example.com/v1/logs`: "must be a mapping with the key url",
		`{uri: "https://otlp.example.com/v1/logs"}`:           "did you mean url?",
		`{url: "otlp.example.com/v1/logs"}`:                   "must be the receiver's full URL",
		`{url: "https://otlp.example.com"}`:                   "must have the full path",
		`{url: "https://otlp.example.com/otlp"}`:              "must have the full path",
		`{url: "https://otlp.example.com:4317/v1/logs"}`:      "port 4317 is for gRPC",
		`{url: "https://otlp.example.com:70000/v1/logs"}`:     "must have a port from 1",
		`{url: "https://me:secret@otlp.example.com/v1/logs"}`: "put them into the secret logs-headers",
		`{url: "http://otlp.example.com/v1/logs"}`:            "must start with https",
		`{url: "http://localhost:4318/v1/logs"}`:              "must name another machine",
		`{url: "http://127.0.0.1:4318/v1/logs"}`:              "must name another machine",
	} {
		spec, err := Parse("spec", []byte("config:\n  devctl:provider: local\n  devctl:logs: "+value), "team")
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint("main nodes also reach ", spec.mainEgress())
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", value, got, want)
		}
	}
}

func TestLogsHeaders(t *testing.T) {
	t.Parallel()
	for value, valid := range map[string]bool{
		"Authorization=Bearer abc":                      true,
		"Authorization=Basic%20YTpi==, X-Scope-OrgID=7": true,
		"none":                      true,
		"abcdef0123456789":          false,
		"Authorization: Bearer abc": false,
		"Authorization: Basic YQ==": false,
		"YTpiYw==":                  false,
		"api-key=":                  false,
	} {
		if problem := logsSecret.Check(value); (problem == "") != valid {
			t.Errorf("%q: %q, want valid: %v", value, problem, valid)
		}
	}
}
