package sender

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	collectorlogs "go.opentelemetry.io/proto/otlp/collector/logs/v1"
	"google.golang.org/protobuf/proto"

	"devctl/internal/base/jsonfile"
	"devctl/internal/kinds/observability/logshipping/otlp"
	"devctl/test/poll"
	"devctl/test/program"
	"devctl/test/size"
)

// lab is a real journald with its own directories, and a receiver whose responses a test chooses.
type lab struct {
	t       *testing.T
	dir     string
	journal Journal
	daemon  *os.Process
	socket  net.Conn
	url     string

	mu       sync.Mutex
	respond  func(w http.ResponseWriter, lines []string) (stored bool) // nil accepts all
	received []string                                                  // the lines of the service web
}

func newLab(t *testing.T) *lab {
	t.Helper()
	t.Parallel()
	dir, err := os.MkdirTemp("", "journal") // the name of a test would be too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	l := &lab{t: t, dir: dir, journal: Journal{Directory: filepath.Join(dir, "log")}}

	// With a namespace, it leaves the machine's own journal and the kernel's log alone.
	l.daemon = program.Start(t, "env", "RUNTIME_DIRECTORY="+dir, "LOGS_DIRECTORY="+l.journal.Directory,
		"/lib/systemd/systemd-journald", filepath.Base(dir)).Process
	poll.Until(t, "journald listens", func() (err error) {
		l.socket, err = net.Dial("unixgram", filepath.Join(dir, "socket"))
		return err
	})
	t.Cleanup(func() { _ = l.socket.Close() })
	l.sync()

	receiver := httptest.NewServer(l)
	t.Cleanup(receiver.Close)
	l.url = receiver.URL
	if err := jsonfile.Write(filepath.Join(dir, "labels"), Labels{Stack: "shop", Node: "worker-1"}); err != nil {
		t.Fatal(err)
	}

	return l
}

// write adds an entry of an instance, as podman does. fields are further lines of journald's protocol.
func (l *lab) write(message, fields string) {
	l.t.Helper()
	entry := []byte("SYSLOG_IDENTIFIER=app-web-1\nCONTAINER_ID=1\n" + fields + "MESSAGE\n")
	entry = binary.LittleEndian.AppendUint64(entry, uint64(len(message)))
	if _, err := l.socket.Write(append(entry, message+"\n"...)); err != nil {
		l.t.Fatal(err)
	}
}

// print writes the numbers from first to last, and waits until the journal has them.
func (l *lab) print(first, last int) {
	l.t.Helper()
	for _, line := range numbers(first, last) {
		l.write(line+"\n", "")
	}
	l.sync()
}

// printLong writes a line in parts. Without a newline, it stays unfinished.
func (l *lab) printLong(line string) {
	l.t.Helper()
	for part := range slices.Chunk([]byte(line), 8192) {
		fields := "CONTAINER_PARTIAL_MESSAGE=true\n"
		if bytes.HasSuffix(part, []byte("\n")) {
			fields = ""
		}
		l.write(string(part), fields)
	}
	l.sync()
}

func numbers(first, last int) (lines []string) {
	for n := first; n <= last; n++ {
		lines = append(lines, fmt.Sprint(n))
	}
	return lines
}

// sync waits until journald has stored all that was written. It adds one entry of another program.
func (l *lab) sync() {
	l.t.Helper()
	before, _ := l.journal.Newest(l.t.Context()) // there may be no file yet
	if _, err := io.WriteString(l.socket, "SYSLOG_IDENTIFIER=marker\nMESSAGE=marker\n"); err != nil {
		l.t.Fatal(err)
	}
	poll.Until(l.t, "the journal has the marker", func() error {
		last, err := program.Output("journalctl", "--directory="+l.journal.Directory, "--lines=1", "--output=json")
		if !strings.Contains(last, `"marker"`) || before.Cursor != "" && strings.Contains(last, before.Cursor) {
			return fmt.Errorf("its last entry is %.200s: %w", last, err)
		}
		return nil
	})
}

// rotate lets journald start a new file, and returns the closed ones.
func (l *lab) rotate() (closed []string) {
	l.t.Helper()
	pattern := filepath.Join(l.journal.Directory, "system@*")
	before, _ := filepath.Glob(pattern)
	if err := l.daemon.Signal(syscall.SIGUSR2); err != nil {
		l.t.Fatal(err)
	}
	poll.Until(l.t, "journald closes its files", func() error {
		if closed, _ = filepath.Glob(pattern); len(closed) == len(before) {
			return fmt.Errorf("it has closed %v", closed)
		}
		return nil
	})
	l.sync()

	closed, _ = filepath.Glob(filepath.Join(l.journal.Directory, "*@*"))
	return closed
}

// start runs a sender until stop is called, or the test ends.
func (l *lab) start() (stop func()) {
	s := Sender{
		Journal: l.journal, LabelsFile: filepath.Join(l.dir, "labels"), StateFile: l.stateFile(),
		Idle: func() {}, Busy: func() {},
		Log: slog.New(slog.NewTextHandler(l.t.Output(), nil)),
		Post: func(ctx context.Context, body []byte) otlp.Receipt {
			return otlp.Receiver{URL: l.url}.Post(ctx, http.DefaultTransport, body)
		},
	}

	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error)
	go func() { ended <- s.Run(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		if err := <-ended; err != nil {
			l.t.Errorf("the sender has failed: %v", err)
		}
	})
	l.t.Cleanup(stop)

	return stop
}

func (l *lab) stateFile() string { return filepath.Join(l.dir, "state") }

func (l *lab) awaitState(what string, holds func(State) bool) (state State) {
	l.t.Helper()
	poll.Until(l.t, what, func() (err error) {
		if state, err = ReadState(l.stateFile()); err == nil && !holds(state) {
			err = fmt.Errorf("the state is %+v", state)
		}
		return err
	})
	return state
}

// expect waits until the sender has caught up, and compares what the receiver has stored.
func (l *lab) expect(want ...string) State {
	l.t.Helper()
	poll.Until(l.t, "the sender catches up", func() error { return Await(l.t.Context(), l.journal, l.stateFile()) })

	l.mu.Lock()
	defer l.mu.Unlock()
	if !slices.Equal(l.received, want) {
		l.t.Fatalf("the receiver has %d lines, want %d:\n%.20q", len(l.received), len(want), l.received)
	}
	return l.awaitState("there is no problem", func(s State) bool { return s.Problem == "" })
}

func (l *lab) respondWith(respond func(w http.ResponseWriter, lines []string) (stored bool)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.respond = respond
}

// refuseIf responds with a status to the requests that have a property.
func (l *lab) refuseIf(status int, refused func(lines []string) bool) {
	l.respondWith(func(w http.ResponseWriter, lines []string) bool {
		if refused(lines) {
			http.Error(w, "not now", status)
		}
		return !refused(lines)
	})
}

func always([]string) bool { return true }

func (l *lab) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var request collectorlogs.ExportLogsServiceRequest
	var body []byte
	unpacked, err := gzip.NewReader(r.Body)
	if err == nil {
		body, err = io.ReadAll(unpacked)
	}
	if err == nil {
		err = proto.Unmarshal(body, &request)
	}
	if err != nil {
		l.t.Errorf("decode a request: %v", err)
	}

	var lines []string
	for _, source := range request.ResourceLogs {
		if source.Resource.Attributes[0].Value.GetStringValue() != "web" {
			continue
		}
		for _, record := range source.ScopeLogs[0].LogRecords {
			lines = append(lines, record.Body.GetStringValue())
		}
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	if l.respond == nil || l.respond(w, lines) {
		l.received = append(l.received, lines...)
	}
}

func TestMain(m *testing.M) { size.RunWaiting(m) }
