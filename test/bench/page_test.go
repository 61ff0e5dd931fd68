package main

import (
	"os"
	"strings"
	"testing"
)

func TestHeadlinesFollowTheSections(t *testing.T) {
	idle := func(percent string) string {
		rows := [][]string{{"the stack", percent}}
		return section{title: idleTitle, head: []string{"what", "percent of a core"}, rows: rows}.markdown()
	}
	peers := section{title: peersTitle, head: []string{"what", "devctl"}, rows: [][]string{{"one new service", "1 s"}}}
	page := merged(merged("", idle("27")+peers.markdown()), idle("18"))
	top, rest, _ := strings.Cut(page, heading)
	for _, want := range []string{"(#processor-use-of-an-idle-stack) | 18 |", "nomad-and-docker-compose) | 1 s |"} {
		if !strings.Contains(top, want) {
			t.Errorf("the headlines lack %q:\n%s", want, top)
		}
	}
	if heading+rest != idle("18")+peers.markdown() {
		t.Errorf("the sections are:\n%s", rest)
	}
}

func TestThePageHasItsHeadlines(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/benchmarks.md")
	if err != nil {
		t.Fatal(err)
	}
	if want := merged(string(page), ""); want != string(page) {
		top, _, _ := strings.Cut(want, heading)
		t.Errorf("the page should start with:\n%s", top)
	}
}
