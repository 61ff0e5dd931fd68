package compose

import (
	"fmt"
	"strings"
	"testing"

	"devctl/stacks"
)

func TestCheckByPath(t *testing.T) {
	t.Parallel()
	for keys, want := range map[string]string{
		`host: [a.test, b.test], check: {path: "/up?all"}`:               "a.test:8000/up?all",
		`host: ["*.a.test", b.test], check: {path: /up}`:                 "b.test:8000/up",
		`host: "*.a.test", check: {path: /up}`:                           "*.a.test:8000/up",
		`host: {a.test: 9000}, check: {path: /up}`:                       "a.test:9000/up",
		`host: "*.a.test", redirect: {b.test: c.test}, check: {path: /}`: "*.a.test:8000/",

		`check: {path: /up}`:                                     "only works with host: write url: http://127.0.0.1:PORT/up",
		`host: a.test, check: {path: up}`:                        `check.path: is "up", must be like /up`,
		`host: a.test, check: {path: "/a\nb"}`:                   "must be like /up",
		`host: a.test, check: {interval: 5s}`:                    "must be like /up",
		`host: a.test, check: {path: /up, url: "http://a.test"}`: "has both path and url",
		`host: a.test, check: {url: "https://a.test/up"}`:        "write path: /PATH instead",
	} {
		s, err := loadWeb(t, "expose: [8000], x-devctl: {"+keys+"}", func(*stacks.Spec) {})
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(s.Check.Host, ":", s.Check.Port, s.Check.Path)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", keys, got, want)
		}
	}
}
