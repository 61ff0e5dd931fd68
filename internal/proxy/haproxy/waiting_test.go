package haproxy

import (
	"bufio"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/pki"
	"devctl/test/poll"
	"devctl/test/program"
)

// reloadAgain reloads, and waits for the new process, although the configuration is the same.
func (r *runningFront) reloadAgain(t *testing.T, f Front) {
	t.Helper()
	r.listeners = append(r.listeners, Listener{Service: fmt.Sprint("unused", len(r.listeners)), Address: "127.0.0.1", Port: freePort()})
	r.reload(t, f)
}

var portsTaken atomic.Int32

// freePort stays below the kernel's own range, where another connection could take the port before HAProxy binds it.
func freePort() int { return 19000 + int(portsTaken.Add(1)) }

func listenAt(t *testing.T, address string) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

func (r *runningFront) routes(t *testing.T) Routes {
	t.Helper()
	text, err := os.ReadFile(r.here.Replace(ServicesProxy.RoutesFile()))
	if err != nil {
		t.Fatal(err)
	}
	return routesIn(t, []api.File{{Content: string(text)}})
}

func (r *runningFront) hold(t *testing.T, holds ...Hold) {
	t.Helper()
	poll.Until(t, "HAProxy has the holds", func() error {
		return SetHolds(t.Context(), r.socket, holds)
	})
}

// awaitSessions waits until all processes together have this many matching sessions.
func (r *runningFront) awaitSessions(t *testing.T, what string, want int, matches func(session) bool) {
	t.Helper()
	poll.Until(t, what, func() error {
		all, err := workers(t.Context(), r.socket)
		var found []session
		for _, w := range all {
			sessions, _ := w.sessions(t.Context())
			found = append(found, slices.DeleteFunc(sessions, func(s session) bool { return !matches(s) })...)
		}
		if len(found) != want {
			return fmt.Errorf("it has %+v: %w", found, err)
		}
		return nil
	})
}

func waitsAt(prefix string) func(session) bool {
	return func(s session) bool { return strings.HasPrefix(s.backend, prefix) && !s.hasServer() }
}

// post sends a request that must not be repeated, and returns where its answer arrives.
func post(c *http.Client, url string) <-chan string {
	answered := make(chan string, 1)
	go func() { answered <- answer(c, http.MethodPost, url, "") }()
	return answered
}

func expectAnswer(t *testing.T, what string, got <-chan string, want string) {
	t.Helper()
	if text := <-got; text != want {
		t.Errorf("%s: got %q, want %q", what, text, want)
	}
}

func TestHoldsLetRequestsWait(t *testing.T) {
	t.Parallel()
	const database = 32000
	var arrived atomic.Int32
	finish := make(chan struct{})
	shop := siteWith(t, "shop", "shop.test", "", func(w http.ResponseWriter, r *http.Request) {
		arrived.Add(1)
		if r.URL.Path == "/slow" {
			<-finish
		}
		fmt.Fprint(w, "sold")
	})
	shop.Databases = []int{30001, database}
	wiki := siteWith(t, "wiki", "wiki.test", "", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "saved") })
	wiki.Databases = []int{database + 1}
	f := Front{Sites: []Site{shop, wiki}}
	inside := Listener{Service: "shop", Address: "127.0.0.1", Port: 17602, HTTP: true, Instances: shop.Instances, Databases: shop.Databases}
	r := runFront(t, 17600, 17601, f, inside)
	hasRequests := func(want bool) {
		t.Helper()
		poll.Until(t, fmt.Sprint("requests run: ", want), func() error {
			if got, err := HasRequests(t.Context(), r.socket, r.routes(t).Users[database], time.Hour); err != nil || got != want {
				return fmt.Errorf("got %t: %w", got, err)
			}
			return nil
		})
	}
	hold := Hold{Port: database, Stage: Visitors, Until: time.Now().Add(time.Hour)}

	running := post(r.client(), "https://shop.test/slow")
	hasRequests(true)
	r.hold(t, hold)
	before := post(r.oldClient(), "https://shop.test/")
	r.awaitSessions(t, "a visitor waits", 1, waitsAt("_front.shop"))
	expectAnswer(t, "another app", post(r.client(), "https://wiki.test/"), "200 saved")
	expectAnswer(t, "a call during the drain", post(http.DefaultClient, "http://127.0.0.1:17602/"), "200 sold")
	r.reloadAgain(t, f)
	after := post(r.client(), "https://shop.test/")
	r.awaitSessions(t, "a visitor of the new process waits too", 2, waitsAt("_front.shop"))
	hasRequests(true)
	close(finish)
	expectAnswer(t, "the running request", running, "200 sold")
	hasRequests(false)

	hold.Stage = All
	r.hold(t, hold)
	call := post(http.DefaultClient, "http://127.0.0.1:17602/")
	r.awaitSessions(t, "a call waits", 1, waitsAt("shop-"))
	if got := arrived.Load(); got != 2 {
		t.Errorf("%d requests have arrived during the hold, want 2", got)
	}
	r.hold(t)
	for _, answered := range []<-chan string{before, after, call} {
		expectAnswer(t, "after the release", answered, "200 sold")
	}

	hold.Until = time.Now().Add(2 * time.Second)
	r.hold(t, hold)
	expectAnswer(t, "without a release", post(r.client(), "https://shop.test/"), "200 sold")
	if time.Now().Unix() < hold.Until.Unix() || arrived.Load() != 6 {
		t.Errorf("the last request has not waited, or %d of 6 have arrived", arrived.Load())
	}
}

// TestRequestsFollowTheirInstance lets requests wait for an instance that never returns. Its successor comes with a reload.
func TestRequestsFollowTheirInstance(t *testing.T) {
	t.Parallel()
	site := siteWith(t, "shop", "shop.test", "", func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		fmt.Fprint(w, r.Header.Get("X-Forwarded-For"), " ", len(body))
	})
	moved := site.Instances
	site.Instances = []Instance{{Name: "lost", Addr: "127.0.0.1", Port: 17613}}
	inside := Listener{Service: "shop", Address: "127.0.0.1", Port: 17612, HTTP: true, Instances: site.Instances}
	r := runFront(t, 17610, 17611, Front{Sites: []Site{site}}, inside)
	order := post(r.client(), "https://shop.test/")
	page := make(chan string, 1)
	go func() { page <- visit(r.oldClient(), "https://shop.test/") }()
	call := post(http.DefaultClient, "http://127.0.0.1:17612/")
	r.awaitSessions(t, "all wait", 3, func(s session) bool { return strings.HasPrefix(s.server, "lost") })
	site.Instances = moved
	r.listeners[0].Instances = moved
	r.reload(t, Front{Sites: []Site{site}})
	expectAnswer(t, "the order", order, "200 127.0.0.1 25")
	expectAnswer(t, "the page", page, "200 127.0.0.1 0")
	expectAnswer(t, "the call", call, "200 192.0.2.1 25")
}

// member greets its clients with its name, and answers checks as Patroni does.
type member struct {
	Instance
	clients net.Listener
	answer  atomic.Pointer[string] // the status and the body
}

const (
	asPrimary  = `200 {"state": "running", "role": "primary"}`
	asReplica  = `503 {"state": "running", "role": "replica"}`
	asStopping = `200 {"state": "stopping", "role": "primary"}`
	asElected  = `200 {"state": "running", "role": "replica"}`
	asSilent   = ""
)

// stackCA signs the certificates of members. Each proxy of these tests trusts it.
var stackCA = sync.OnceValue(func() pki.Pair {
	ca, err := pki.NewAuthority("stack", time.Now())
	if err != nil {
		panic(err)
	}
	return ca
})

func certificateOf(t *testing.T, name string) tls.Certificate {
	t.Helper()
	own, err := stackCA().Issue(pki.Profile{CommonName: name, Addresses: []string{name}, Server: true}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	certificate, err := tls.X509KeyPair([]byte(own.Cert), []byte(own.Key))
	if err != nil {
		t.Fatal(err)
	}
	return certificate
}

func startMember(t *testing.T, name, address string, checkPort int, answer string) *member {
	t.Helper()
	m := &member{clients: listenAt(t, address+":0")}
	m.Instance = Instance{Name: name, Addr: address, Port: m.clients.Addr().(*net.TCPAddr).Port, Certified: name + ".test"}
	m.answer.Store(&answer)
	go func() {
		for conn, err := m.clients.Accept(); err == nil; conn, err = m.clients.Accept() {
			fmt.Fprintln(conn, name)
			go func() { _, _ = io.Copy(conn, conn) }()
		}
	}()
	checks := &httptest.Server{Listener: listenAt(t, fmt.Sprint(address, ":", checkPort)), Config: &http.Server{}}
	checks.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		answer := *m.answer.Load()
		if answer == asSilent {
			<-r.Context().Done()
			return
		}
		status, body, _ := strings.Cut(answer, " ")
		if status != "200" {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		fmt.Fprint(w, body)
	})
	checks.Config.ErrorLog = log.New(io.Discard, "", 0) // a reload cuts handshakes
	checks.TLS = &tls.Config{Certificates: []tls.Certificate{certificateOf(t, m.Certified)}}
	checks.StartTLS()
	t.Cleanup(checks.Close)
	return m
}

// refuseClients closes the member's port. It stays open for a moment if another test is just starting a program, because
// that child has a copy of each socket until its exec.
func (m *member) refuseClients(t *testing.T) {
	t.Helper()
	m.clients.Close()
	poll.Until(t, "the member refuses clients", func() error {
		conn, err := net.Dial("tcp", m.clients.Addr().String())
		if errors.Is(err, syscall.ECONNREFUSED) {
			return nil
		}
		if err == nil {
			conn.Close()
		}
		return fmt.Errorf("its port is open: %v", err)
	})
}

// databaseClient is a connection that has sent its first bytes, as clients of PostgreSQL do.
type databaseClient struct {
	net.Conn
	lines *bufio.Reader
}

func dialDatabase(t *testing.T, port int) databaseClient {
	t.Helper()
	conn := sendRaw(t, "127.0.0.1", fmt.Sprint("127.0.0.1:", port), "hello\n")
	return databaseClient{conn, bufio.NewReader(conn)}
}

func (c databaseClient) expectMember(t *testing.T, want string) databaseClient {
	t.Helper()
	for _, line := range []string{want, "hello"} {
		if got, err := c.lines.ReadString('\n'); got != line+"\n" {
			t.Fatalf("got %q and %v, want %q", got, err, line)
		}
	}
	return c
}

func (c databaseClient) works() bool {
	fmt.Fprintln(c, "ping")
	got, _ := c.lines.ReadString('\n')
	return got == "ping\n"
}

func (c databaseClient) expectClosed(t *testing.T) {
	t.Helper()
	if _, err := io.ReadAll(c.lines); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("the connection stays open")
	}
}

func TestConnectionsFollowThePrimary(t *testing.T) {
	t.Parallel()
	const port, checkPort = 17622, 17623
	one := startMember(t, "one", "127.0.0.2", checkPort, asPrimary)
	two := startMember(t, "two", "127.0.0.3", checkPort, asReplica)
	l := Listener{Service: "db", Port: port, Published: []int{port}, PrimaryPort: checkPort, Instances: []Instance{one.Instance, two.Instance}}
	r := runFront(t, 17620, 17621, Front{}, l)
	db := r.routes(t).Databases[0]
	awaitPrimary := func(want string) {
		t.Helper()
		poll.Until(t, "the proxy knows the primary "+want, func() error {
			if got, err := db.Primary(t.Context(), r.socket); err != nil || got != want {
				return fmt.Errorf("got %q: %w", got, err)
			}
			return nil
		})
	}
	old := dialDatabase(t, port).expectMember(t, "one")
	r.reloadAgain(t, Front{})
	idle := dialDatabase(t, port).expectMember(t, "one")

	// The primary is lost. One client is already connecting, and the others find no primary, before and after a reload.
	one.refuseClients(t)
	waiting := []databaseClient{dialDatabase(t, port)}
	r.awaitSessions(t, "a client tries the lost primary", 1, func(s session) bool { return s.server == "one" && !s.connected })
	one.answer.Store(new(asStopping))
	two.answer.Store(new(asElected))
	awaitPrimary("")
	waiting = append(waiting, dialDatabase(t, port))
	r.reloadAgain(t, Front{})
	waiting = append(waiting, dialDatabase(t, port))
	r.awaitSessions(t, "all wait for a primary", len(waiting), waitsAt("db-"))
	if !idle.works() {
		t.Error("failed checks alone have closed a connection")
	}
	two.answer.Store(new(asPrimary))
	awaitPrimary("two")
	if err := db.FollowPrimary(t.Context(), r.socket, "two"); err != nil {
		t.Fatal(err)
	}
	for _, client := range waiting {
		client.expectMember(t, "two")
	}
	old.expectClosed(t)
	idle.expectClosed(t)

	r.hold(t, Hold{Port: port, Stage: All, Until: time.Now().Add(time.Hour)})
	held := dialDatabase(t, port)
	r.awaitSessions(t, "a hold lets a client wait", 1, waitsAt("db-"))
	r.hold(t)
	held.expectMember(t, "two")
}

func TestUncheckedMemberGetsNoClients(t *testing.T) {
	t.Parallel()
	const port, checkPort = 17626, 17627
	one := startMember(t, "one", "127.0.0.2", checkPort, asReplica)
	two := startMember(t, "two", "127.0.0.3", checkPort, asSilent)
	l := Listener{Service: "db", Port: port, Published: []int{port}, PrimaryPort: checkPort, Instances: []Instance{one.Instance, two.Instance}}
	r := runFront(t, 17624, 17625, Front{}, l)
	poll.Until(t, "the replica has failed its check", func() error {
		rows, err := askStats(t.Context(), r.socket, "db-17626.checks 4 -1")
		if err != nil {
			return err
		}
		if len(rows) == 0 || rows[0].text("status") != "DOWN" {
			return fmt.Errorf("the members are %v", rows)
		}
		return nil
	})
	client := dialDatabase(t, port)
	one.answer.Store(new(asPrimary))
	client.expectMember(t, "one")
}

// TestReloadKeepsThePrimary reloads while no check can end, so only the known primary can get the client.
func TestReloadKeepsThePrimary(t *testing.T) {
	t.Parallel()
	const port, checkPort = 17652, 17653
	one := startMember(t, "one", "127.0.0.2", checkPort, asSilent)
	two := startMember(t, "two", "127.0.0.3", checkPort, asPrimary)
	l := Listener{Service: "db", Port: port, Published: []int{port}, PrimaryPort: checkPort, Instances: []Instance{one.Instance, two.Instance}}
	r := runFront(t, 17650, 17651, Front{}, l)
	pool := dialDatabase(t, port).expectMember(t, "two")

	if err := r.routes(t).Databases[0].Remember(r.socket, "two"); err != nil {
		t.Fatal(err)
	}
	two.answer.Store(new(asSilent))
	r.listeners[0].Instances = append(l.Instances, startMember(t, "three", "127.0.0.4", checkPort, asSilent).Instance)
	r.reload(t, Front{})

	dialDatabase(t, port).expectMember(t, "two")
	if !pool.works() {
		t.Error("a new member has closed a connection")
	}
}

func TestPreferNeedsNoCheck(t *testing.T) {
	t.Parallel()
	const port, checkPort = 17632, 17633
	one := startMember(t, "one", "127.0.0.2", checkPort, asPrimary)
	two := startMember(t, "two", "127.0.0.3", checkPort, asReplica)
	l := Listener{Service: "db", Port: port, Published: []int{port}, PrimaryPort: checkPort, Instances: []Instance{one.Instance, two.Instance}}
	r := runFront(t, 17630, 17631, Front{}, l)
	dialDatabase(t, port).expectMember(t, "one")
	const stopChecks = "@1 disable health db-17632.checks/one;@1 disable health db-17632.checks/two;quit"
	if _, err := ask(t.Context(), r.socket, stopChecks); err != nil {
		t.Fatal(err)
	}
	if err := r.routes(t).Databases[0].Prefer(t.Context(), r.socket, "two"); err != nil {
		t.Fatal(err)
	}
	dialDatabase(t, port).expectMember(t, "two")
}

func TestOldProcessesKeepDatabases(t *testing.T) {
	t.Parallel()
	const port = 17642
	only := []Instance{startMember(t, "one", "127.0.0.2", 17643, asPrimary).Instance}
	r := runFront(t, 17640, 17641, Front{},
		Listener{Service: "db", Port: port, Published: []int{port}, PrimaryPort: 17643, Instances: only},
		Listener{Service: "chat", Port: 80, Published: []int{port + 2}, Instances: only})
	pool := dialDatabase(t, port).expectMember(t, "one")
	visitor := dialDatabase(t, port+2).expectMember(t, "one")
	r.reloadAgain(t, Front{})
	var retirement Retirement
	step := func(after time.Duration) {
		t.Helper()
		if err := retirement.Step(t.Context(), r.socket, r.routes(t).Databases, time.Now().Add(after)); err != nil {
			t.Fatal(err)
		}
	}
	step(0)
	step(visitorsStay - time.Minute)
	if !visitor.works() {
		t.Error("a visitor's connection has ended early")
	}
	step(visitorsStay)
	visitor.expectClosed(t)
	if !pool.works() {
		t.Error("a connection to a database has ended with its process")
	}
}

// TestDatabasesChangeTheirProxy does what an upgrade does: a second proxy gets the port, and the first one gives it up.
func TestDatabasesChangeTheirProxy(t *testing.T) {
	t.Parallel()
	const port, checkPort = 17662, 17663
	one := startMember(t, "one", "127.0.0.2", checkPort, asPrimary)
	two := startMember(t, "two", "127.0.0.3", checkPort, asReplica)
	l := Listener{Service: "db", Port: port, Published: []int{port}, PrimaryPort: checkPort, Instances: []Instance{one.Instance, two.Instance}}
	services := runFront(t, 17660, 17661, Front{}, l)
	pool := dialDatabase(t, port).expectMember(t, "one")

	files := DatabaseFiles([]Listener{l}, Servers{})
	conf := filepath.Join(t.TempDir(), "haproxy.cfg")
	sock := filepath.Join(filepath.Dir(conf), "master")
	trusted := services.here.Replace(ServicesProxy.file(authoritiesFile))
	write(t, conf, strings.ReplaceAll(files[0].Content, DatabaseProxy.file(authoritiesFile), trusted))
	program.Start(t, program.HAProxy(t), "-W", "-db", "-f", conf, "-S", sock)
	if err := loaded(t.Context(), sock, files[0].Content, drainTime, ReloadTime); err != nil {
		t.Fatal(err)
	}
	services.listeners = nil
	services.reloadAgain(t, Front{})

	later := dialDatabase(t, port).expectMember(t, "one")
	if !pool.works() {
		t.Error("the change has closed a connection")
	}

	one.answer.Store(new(asReplica))
	two.answer.Store(new(asPrimary))
	if err := routesIn(t, files).Databases[0].FollowPrimary(t.Context(), sock, "two", services.socket); err != nil {
		t.Fatal(err)
	}
	pool.expectClosed(t)
	later.expectClosed(t)
}

// TestVisitorsEndBeforeDatabases leaves more old processes than the limit. Only the oldest has a connection that must last.
func TestVisitorsEndBeforeDatabases(t *testing.T) {
	t.Parallel()
	const port = 17672
	only := []Instance{startMember(t, "one", "127.0.0.2", 17673, asPrimary).Instance}
	r := runFront(t, 17670, 17671, Front{},
		Listener{Service: "db", Port: port, Published: []int{port}, PrimaryPort: 17673, Instances: only},
		Listener{Service: "chat", Port: 80, Published: []int{port + 2}, Instances: only})
	pool := dialDatabase(t, port).expectMember(t, "one")
	r.reloadAgain(t, Front{})
	var visitors []databaseClient
	for range maxOldWorkers {
		visitors = append(visitors, dialDatabase(t, port+2).expectMember(t, "one"))
		r.reloadAgain(t, Front{})
	}

	var retirement Retirement
	for _, after := range []time.Duration{0, idleStay} {
		if err := retirement.Step(t.Context(), r.socket, r.routes(t).Databases, time.Now().Add(after)); err != nil {
			t.Fatal(err)
		}
	}

	visitors[0].expectClosed(t)
	if !pool.works() || !visitors[1].works() {
		t.Error("more than the oldest visitor's connection has ended")
	}
}

// TestOldProcessEndsWhileItIsAsked freezes a process, so that it ends with an unread question.
func TestOldProcessEndsWhileItIsAsked(t *testing.T) {
	t.Parallel()
	const port = 17692
	only := []Instance{startMember(t, "one", "127.0.0.2", 17693, asPrimary).Instance}
	r := runFront(t, 17690, 17691, Front{}, Listener{Service: "chat", Port: 80, Published: []int{port}, Instances: only})
	dialDatabase(t, port).expectMember(t, "one")
	r.reloadAgain(t, Front{})
	old, err := oldWorkers(t.Context(), r.socket)
	if err != nil || len(old) != 1 {
		t.Fatalf("the old processes are %v: %v", old, err)
	}
	if sessions, err := old[0].sessions(t.Context()); err != nil || len(sessions) != 1 {
		t.Fatalf("got %+v and %v, want only the visitor's session", sessions, err)
	}

	pid, _ := strconv.Atoi(old[0].pid)
	if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	if _, err := old[0].sessions(t.Context()); err == nil {
		t.Error("a process that hangs seems to have ended")
	}

	time.AfterFunc(100*time.Millisecond, func() {
		_ = syscall.Kill(pid, syscall.SIGTERM)
		_ = syscall.Kill(pid, syscall.SIGCONT)
	})
	if sessions, err := old[0].sessions(t.Context()); err != nil || len(sessions) > 0 {
		t.Errorf("got %+v and %v, want no sessions", sessions, err)
	}
}

// TestCrowdedHoldRefusesVisitors lowers the script's limit, above which a held app leaves the connections to others.
func TestCrowdedHoldRefusesVisitors(t *testing.T) {
	t.Parallel()
	const database = 32000
	shop := siteWith(t, "shop", "shop.test", "", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "sold") })
	shop.Databases = []int{database}
	wiki := siteWith(t, "wiki", "wiki.test", "", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "saved") })
	r := runFront(t, 17680, 17681, Front{Sites: []Site{shop, wiki}})
	script := r.here.Replace(ServicesProxy.waitingScript().Path)
	write(t, script, strings.Replace(waitingText, "crowded = 6000", "crowded = 1", 1))
	if answer, err := askWithin(t.Context(), poll.Limit, r.socket, "reload"); !strings.HasPrefix(answer, "Success=1") {
		t.Fatalf("HAProxy has not reloaded: %q, %v", answer, err)
	}

	r.hold(t, Hold{Port: database, Stage: Visitors, Until: time.Now().Add(time.Hour)})
	first := post(r.client(), "https://shop.test/")
	r.awaitSessions(t, "a visitor waits", 1, waitsAt("_front.shop"))
	expectAnswer(t, "one too many", post(r.client(), "https://shop.test/"), "503 ")
	expectAnswer(t, "another app", post(r.client(), "https://wiki.test/"), "200 saved")

	r.hold(t)
	expectAnswer(t, "the first visitor", first, "200 sold")
}
