package agent

import (
	"context"
	"net/netip"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/agent/readiness"
	"devctl/internal/api/secretref"
)

// talkativeNode has an instance that prints a line, and only listens on 127.0.0.1.
type talkativeNode struct {
	readiness.Node
	line string
}

func (talkativeNode) Crash(string) readiness.Crash { return readiness.Crash{} }
func (talkativeNode) Connects(int) bool            { return false }

func (talkativeNode) Listeners(string) ([]readiness.Listener, bool) {
	return []readiness.Listener{{AddrPort: netip.MustParseAddrPort("127.0.0.1:8080")}}, true
}

func (n talkativeNode) Output(context.Context, string, readiness.Attempt, int) ([]string, error) {
	return []string{n.line}, nil
}

// TestSecretsOfTheEnvironmentAreListed in internal/ops/compose shows that SecretTexts has such placeholders.
func TestReportsHaveNoSecrets(t *testing.T) {
	t.Parallel()
	const unit = "app-web-1.service"
	secrets := unitSecrets{}
	var a api.Assignment
	install := func(hash, token, password, key string) {
		a = api.Assignment{Unit: unit, Service: "web", Hash: hash, Instance: &api.Instance{
			SecretTexts: []string{token, secretref.Of("password")}, Ports: map[int]int{8080: 20000}, SitePorts: []int{8080},
		}}
		secrets.note(a, map[string]string{"mode": "production", "bind": "127.0.0.1:8080", "password": password, "key": key})
	}
	install("2", "second", "hunter2", "sk_live_2")
	install("1", "first", "correcthorse", "sk_live_1") // the rollback
	secrets.keepOnly([]string{unit})

	node := talkativeNode{line: "production refuses sk_live_2, hunter2, correcthorse and --token=second"}
	running := api.UnitStatus{Name: unit, Active: "active", Sub: "running"}
	now := time.Now()
	got := readiness.New(maskedNode{node, secrets}).Judge(t.Context(), a, running, now.Add(-10*time.Second), now)

	if want := "production refuses [secret], [secret], [secret] and --token=[secret]\n"; !strings.HasPrefix(got.Message, want) {
		t.Errorf("the message is %q, want %q", got.Message, want)
	}
	if !strings.Contains(got.Cause, "127.0.0.1:8080") {
		t.Errorf("the cause is %q, want the address that the agent has seen", got.Cause)
	}
	if secrets.keepOnly(nil); len(secrets) > 0 {
		t.Error("the secrets of a removed unit stay in memory")
	}
}
