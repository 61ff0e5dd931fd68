package e2e

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/textproto"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"devctl/api"
	"devctl/test/poll"
)

const (
	closedMailbox = "gone@example.test"
	mailReceiver  = "    mail: {to: [ops@example.test, " + closedMailbox + "], from: devctl@example.test, server: %q, tls: false}\n"

	// The image has no shell, so each backup command fails.
	watchedShop = `services:
  web: {build: ., mem_limit: %s, volumes: ["data:/data"], labels: {%s}, x-devctl: {postgres: shop}}
  nightly: {build: ., command: %s, restart: "no", x-devctl: {schedule: "* * * * *"}}
volumes: {data: {}}
`
)

func (s *stack) mailAddress() string { return s.address(1) + ":18225" }

var mailSubject = regexp.MustCompile(`Subject: \w+: (\w+) is (\w+)`)

// serveMail speaks SMTP on one connection, and refuses closedMailbox.
func (in *alarmInbox) serveMail(conn net.Conn) {
	c := textproto.NewConn(conn)
	defer c.Close()

	_ = c.PrintfLine("220 ready")
	for line, err := c.ReadLine(); err == nil && line != "QUIT"; line, err = c.ReadLine() {
		if strings.Contains(line, closedMailbox) {
			_ = c.PrintfLine("550 unknown user")
			continue
		}
		if line == "DATA" {
			_ = c.PrintfLine("354 continue")
			text, _ := io.ReadAll(c.DotReader())
			if subject := mailSubject.FindSubmatch(text); subject != nil {
				in.add(fmt.Sprintf("mail: %s %s %s", subject[1], subject[2], text))
			}
		}
		_ = c.PrintfLine("250 ok")
	}
	_ = c.PrintfLine("221 bye")
}

// conditionsArrive works with an app as usual, and then gives it four faults at once. Only these send messages.
func (in *alarmInbox) conditionsArrive(t *testing.T, s *stack) {
	shop := *s
	shop.dir, shop.home = t.TempDir(), t.TempDir()
	if err := os.CopyFS(shop.dir, os.DirFS(filepath.Join(s.dir, "stacks/web"))); err != nil {
		t.Fatal(err)
	}
	s.must(t, "access", "grant", "shop", "--role", "operator", "--file", filepath.Join(shop.dir, "access.json"))
	deploy := func(memory, labels, command string) {
		shop.write(t, "compose.yaml", fmt.Sprintf(watchedShop, memory, labels, command))
		shop.must(t, "deploy", "--app", "shop")
	}
	earlier := len(in.with("webhook: "))

	deploy("96m", "", "[the, night, ends]")
	deploy("80m", "", "[the, night, ends]")
	shop.must(t, "rollback", "--yes")
	s.must(t, "backup", "create")

	deploy("64m", "devctl.backup.command: dump", `[get, "http://127.0.0.1:1/"]`)
	broken := time.Now()
	if r := s.run(t, "backup", "create"); r.code != 1 {
		t.Fatalf("the backup has not failed: %+v", r)
	}
	poll.Until(t, "web is killed again and again", func() error {
		shop.run(t, "exec", "web", "--", "/app", "get", "http://127.0.0.1:8080/eat")
		if len(s.status(t).Conditions.With(api.CodeOutOfMemory)) == 0 {
			return errors.New("the status does not say so")
		}
		return nil
	})
	release := takeAllConnections(t, s, "shop")

	names := []string{"TaskFailed", "BackupFailed", "OutOfMemory", "ConnectionsNearlyFull"}
	for _, name := range names {
		in.await(t, "webhook: "+name+" firing", "mail: "+name+" firing")
		t.Logf("%s has arrived within %s", name, time.Since(broken).Round(time.Second))
	}

	release()
	deploy("96m", "", "[the, night, ends]")
	s.must(t, "backup", "create")
	for _, name := range names {
		in.await(t, "webhook: "+name+" resolved", "mail: "+name+" resolved", "alarm "+name+" is resolved")
		for _, message := range []string{"webhook: " + name + " firing", "mail: " + name + " firing"} {
			if got := in.with(message); len(got) != 1 || !strings.Contains(got[0], "app shop: ") {
				t.Errorf("got %q, want one that names the app", got)
			}
		}
	}

	expected := slices.Concat(names, []string{"Ping", "DeliveryFails", "DiskNearlyFull", "MemoryNearlyFull"}) // the last two are this machine's
	for _, line := range in.with("webhook: ")[earlier:] {
		if words := strings.Fields(line); words[2] == "firing" && !slices.Contains(expected, words[1]) {
			t.Errorf("another alarm has arrived: %s", line)
		}
	}
	if list := s.must(t, "alarms").stdout; !regexp.MustCompile(`(?s)RESOLVED.*TaskFailed`).MatchString(list) {
		t.Errorf("the list lacks the recent alarms:\n%s", list)
	}
}

// takeAllConnections connects to a PostgreSQL server until it refuses.
func takeAllConnections(t *testing.T, s *stack, server string) (release func()) {
	t.Helper()
	url := regexp.MustCompile(`postgresql://\S+`).FindString(s.must(t, "postgres", "show", server, "--show-secrets").stdout)

	var all []*pgconn.PgConn
	conn, err := pgconn.Connect(t.Context(), url)
	for ; err == nil; conn, err = pgconn.Connect(t.Context(), url) {
		all = append(all, conn)
	}
	t.Logf("connection %d was refused: %v", len(all)+1, err)

	return func() {
		for _, conn := range all {
			_ = conn.Close(t.Context())
		}
	}
}
