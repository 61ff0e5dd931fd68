package alarms

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/textproto"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/common/model"

	"devctl/api"
	"devctl/test/poll"
	"devctl/test/program"
	"devctl/test/size"
)

// inbox collects the messages of all receivers. Each starts with the path of its URL, or with /mail.
type inbox struct {
	mu       sync.Mutex
	messages []string
}

func (in *inbox) add(receiver string, body io.Reader) {
	text, _ := io.ReadAll(body)
	in.mu.Lock()
	defer in.mu.Unlock()
	in.messages = append(in.messages, receiver+" "+string(text))
}

func (in *inbox) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	in.add(r.URL.Path, r.Body)
	fmt.Fprint(w, "ok")
}

// serveMail accepts every mail, except for closedMailbox.
func (in *inbox) serveMail(l net.Listener) {
	for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
		c := textproto.NewConn(conn)
		_ = c.PrintfLine("220 ready")
		for line, err := c.ReadLine(); err == nil && line != "QUIT"; line, err = c.ReadLine() {
			if strings.Contains(line, closedMailbox) {
				_ = c.PrintfLine("550 unknown user")
				continue
			}
			if line == "DATA" {
				_ = c.PrintfLine("354 continue")
				in.add("/mail", c.DotReader())
			}
			_ = c.PrintfLine("250 ok")
		}
		_ = c.PrintfLine("221 bye")
		c.Close()
	}
}

func (in *inbox) count(receiver, text string) (n int) {
	in.mu.Lock()
	defer in.mu.Unlock()
	for _, m := range in.messages {
		if strings.HasPrefix(m, receiver) && strings.Contains(m, text) {
			n++
		}
	}
	return n
}

func (in *inbox) await(t *testing.T, receiver, text string, want int) {
	t.Helper()
	poll.Until(t, receiver+" gets "+text, func() error {
		if n := in.count(receiver, text); n < want {
			return fmt.Errorf("%d of %d messages", n, want)
		}
		return nil
	})
}

func allReceivers(mailServer string) api.Target {
	d := monitored()
	for _, key := range []string{settingMail, settingWebhook, settingChat, settingPing} {
		set(d, key, true)
	}
	set(d, settingMailTo, []string{"a@example.test", closedMailbox})
	set(d, settingMailFrom, "devctl@example.test")
	set(d, SettingMailServer, mailServer)
	set(d, settingPingEvery, 10*time.Second)
	return d
}

const closedMailbox = "gone@example.test"

const mailPassword = `"a' #: \`

// configFile fills in the secrets as an agent does.
func configFile(t *testing.T, d api.Target, url string) string {
	text := Config(d.Deployment)
	for name, value := range map[string]string{
		SecretMail: mailPassword, SecretWebhook: url + "/webhook", SecretChat: url + "/chat", SecretPing: url + "/ping",
	} {
		text = strings.ReplaceAll(text, "${secret:"+name+"}", value)
	}
	return write(t, t.TempDir(), "alertmanager.yml", text)
}

func TestConfig(t *testing.T) {
	t.Parallel()
	d := allReceivers("mail.test:587")
	set(d, SettingMailUser, `"'#`)
	program.Must(t, "amtool", "check-config", configFile(t, monitored(), ""), configFile(t, d, "https://example.test"))
	if got := SecretsOf(d.Deployment); len(got) != len(Secrets) {
		t.Errorf("it only uses %s", got)
	}
}

func listen(t *testing.T) net.Listener {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

// startManagers starts Alertmanagers, and waits until they know each other.
func startManagers(t *testing.T, count int, config string) (m managers, processes []*exec.Cmd) {
	m.transport = &http.Transport{}
	var peers []string
	for range count {
		web, gossip := listen(t), listen(t)
		web.Close()
		gossip.Close()
		url := "http://" + web.Addr().String()
		args := append([]string{"--config.file=" + config, "--storage.path=" + t.TempDir(), "--cluster.peer-timeout=5s", ManagerFlag,
			"--web.listen-address=" + web.Addr().String(), "--cluster.listen-address=" + gossip.Addr().String()}, peers...)
		processes, m.urls = append(processes, program.Start(t, program.Alertmanager(t), args...)), append(m.urls, url)
		peers = append(peers, "--cluster.peer="+gossip.Addr().String())
		poll.Until(t, "Alertmanager has its peers", func() error {
			st, err := m.call[struct{ Cluster struct{ Peers []struct{} } }](t.Context(), url, http.MethodGet, "status", nil)
			if err == nil && len(st.Cluster.Peers) < len(peers) {
				return fmt.Errorf("it has %d", len(st.Cluster.Peers))
			}
			return err
		})
	}
	return m, processes
}

func TestTwoAlertmanagers(t *testing.T) {
	size.Long(t, "Alertmanagers wait for each other")
	t.Parallel()
	in, mail := &inbox{}, listen(t)
	go in.serveMail(mail)
	web := httptest.NewServer(in)
	t.Cleanup(web.Close)
	m, processes := startManagers(t, 2, configFile(t, allReceivers(mail.Addr().String()), web.URL))
	raise := func(name string) {
		a := alert{Labels: api.Labels{labelName: name, labelSeverity: "none", "node": "a\nb"}, StartsAt: time.Now(), EndsAt: time.Now().Add(time.Hour)}
		a.Annotations.Summary = "<!channel>"
		poll.Until(t, "the alarm is accepted", func() error { return m.raise(t.Context(), a) })
	}
	silences := func() (s silencer) {
		poll.Until(t, "the silences are known", func() (err error) {
			s, err = m.silencer(t.Context())
			return err
		})
		return s
	}
	for range 2 { // the second replaces the first
		if _, err := silences().put(t.Context(), api.Silence{Name: "Muted", Until: time.Now().Add(time.Hour)}, time.Now()); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{"First", "Muted", pingAlarm} {
		raise(name)
	}
	in.await(t, "/mail", "Subject: team: First is firing", 1)
	in.await(t, "/ping", pingAlarm, 2) // by now, the second Alertmanager has had its turn
	counts, err := m.deliveries(t.Context(), receiversOf(allReceivers("").Deployment))
	if err != nil || len(counts) != 8 {
		t.Fatalf("the deliveries are %+v: %v", counts, err)
	}
	accepted, failed := map[string]int{}, map[string]bool{}
	for _, one := range counts {
		accepted[one.Receiver] += one.Accepted
		failed[one.Receiver] = failed[one.Receiver] || one.Failed > 0
	}
	for receiver, count := range accepted {
		if closed := receiver == closedMailbox; failed[receiver] != closed || (count == 0) != closed {
			t.Errorf("%s has accepted %d messages, and has failed: %v", receiver, count, failed[receiver])
		}
	}
	program.Kill(processes[0])
	raise("Second")
	for _, receiver := range []string{"/mail", "/webhook", "/chat"} {
		in.await(t, receiver, "Second", 1)
		for name, want := range map[string]int{"First": 1, "Second": 1, "Muted": 0, pingAlarm: 0} {
			if got := in.count(receiver, name); got != want {
				t.Errorf("%s got %s %d times, want %d", receiver, name, got, want)
			}
		}
	}
	if in.count("/chat", "lt;!channel") != 2 {
		t.Error("the chat got markup")
	}
	if got := m.hear(t.Context(), nil).firing; len(got) != 3 || got[0].Labels["node"] != "a b" || got[0].Silenced || !got[1].Silenced {
		t.Errorf("the alarms are %+v", got)
	}
	left := silences()
	if len(left.all) != 1 {
		t.Fatalf("the silences are %+v", left.all)
	}
	if err := left.end(t.Context(), left.all[0]); err != nil || len(silences().all) > 0 {
		t.Errorf("the silence stays: %v", err)
	}
	if program.Kill(processes[1]); !m.hear(t.Context(), nil).failed {
		t.Error("no answer counts as no alarms")
	}
}

// TestSilenceStopsMessages also checks that it only stops those of its labels, and only until it ends.
func TestSilenceStopsMessages(t *testing.T) {
	size.Long(t, "Alertmanager waits between two messages")
	t.Parallel()
	in, q := withWebhook(t)
	silences, err := q.managers.silencer(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	silence := api.Silence{Name: "NodeDown", Labels: api.Labels{"node": "muted"}, Until: time.Now().Add(time.Hour)}
	if silence.ID, err = silences.put(t.Context(), silence, time.Now()); err != nil {
		t.Fatal(err)
	}

	for _, node := range []string{"muted", "first", "second"} { // each message proves that the earlier alarms had their turn
		a := alert{Labels: api.Labels{labelName: "NodeDown", "node": node}, StartsAt: time.Now(), EndsAt: time.Now().Add(time.Hour)}
		if err := q.managers.raise(t.Context(), a); err != nil {
			t.Fatal(err)
		}
		if node != "muted" {
			in.await(t, "/webhook", node, 1)
		}
	}
	if got := in.count("/webhook", "muted"); got > 0 {
		t.Fatalf("the silenced alarm has sent %d messages", got)
	}

	if err := silences.end(t.Context(), silence); err != nil {
		t.Fatal(err)
	}
	in.await(t, "/webhook", "muted", 1)
}

// withWebhook starts one Alertmanager that sends to an inbox.
func withWebhook(t *testing.T) (*inbox, question) {
	in, d := &inbox{}, monitored()
	set(d, settingWebhook, true)
	web := httptest.NewServer(in)
	t.Cleanup(web.Close)
	m, _ := startManagers(t, 1, configFile(t, d, web.URL))
	return in, question{deployment: d.Deployment, managers: m}
}

// TestAlarmOutlastsPrometheus has an Alertmanager that has lost an alarm with its machine, and no Prometheus that repeats it.
func TestAlarmOutlastsPrometheus(t *testing.T) {
	size.Long(t, "Alertmanager waits for Prometheus")
	t.Parallel()
	in, q := withWebhook(t)
	sent := alert{Labels: api.Labels{labelName: "NodeDown", labelSeverity: "critical", labelStack: q.deployment.Stack, "node": "data-1"}}
	sent.StartsAt = time.Now().Add(-time.Hour)
	labels := model.LabelSet{}
	for name, value := range sent.Labels {
		labels[model.LabelName(name)] = model.LabelValue(value)
	}
	sent.Fingerprint = labels.Fingerprint().String()
	q.known = []api.Alarm{sent.alarm()}

	watch := lookout{lastSeen: time.Now().Add(-blindAfter)}
	lead := func() hearing {
		heard := q.managers.hear(t.Context(), q.known)
		if err := watch.bridge(t.Context(), q, heard, time.Now()); err != nil {
			t.Fatal(err)
		}
		return heard
	}
	const resolved = `"status":"resolved"`

	expired := time.Now().Add(lease + 5*time.Second)
	lead()
	poll.Until(t, "its first lease has ended", func() error {
		if heard := lead(); indexOf(heard.firing, sent.Fingerprint) < 0 {
			t.Fatalf("it has ended: %+v", heard)
		}
		if time.Now().Before(expired) {
			return errors.New("not yet")
		}
		return nil
	})
	if in.count("/webhook", resolved) > 0 || in.count("/webhook", blindAlarm) != 1 {
		t.Fatalf("want one message about the monitoring, and none that resolves: %q", in.messages)
	}

	back := alert{Labels: api.Labels{labelName: watchdog.Name, labelSeverity: watchdog.Severity}}
	back.StartsAt, back.EndsAt = time.Now(), time.Now().Add(time.Hour)
	if err := q.managers.raise(t.Context(), back); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "both end when a Prometheus works", func() error {
		if heard := lead(); heard.partial || len(heard.firing) > 0 || in.count("/webhook", resolved) < 2 {
			return fmt.Errorf("the leader has heard %+v", heard)
		}
		return nil
	})
	if got := in.count("/", watchdog.Severity); got > 0 {
		t.Errorf("the watchdog has sent %d messages", got)
	}
}
