package journald

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf8"
)

const (
	stdout  = `"_PID":"7","PRIORITY":"6"`
	stderr  = `"_PID":"7","PRIORITY":"3"`
	another = `"_PID":"8","PRIORITY":"6"`
	partial = `,"CONTAINER_PARTIAL_MESSAGE":"true"`
	lineMax = `,"_LINE_BREAK":"line-max"`
)

// entry returns an entry as journalctl prints it.
func entry(fields, message string) string {
	text, _ := json.Marshal(message)
	if !utf8.ValidString(message) || strings.Contains(message, "\x1b") {
		text = []byte(strings.ReplaceAll(fmt.Sprint([]byte(message)), " ", ","))
	}
	const format = `{"__REALTIME_TIMESTAMP":"1000000","_HOSTNAME":"w","SYSLOG_IDENTIFIER":"web",%s,"MESSAGE":%s}` + "\n"
	return fmt.Sprintf(format, fields, text)
}

func line(pid int, message string) string {
	return fmt.Sprintf("1970-01-01T00:00:01+0000 w web[%d]: %s\n", pid, message)
}

func TestPrinter(t *testing.T) {
	t.Parallel()
	a := strings.Repeat("a", 8192)
	b := strings.Repeat("b", 8192)
	for name, tc := range map[string]struct{ input, want string }{
		"short lines": {entry(stdout, "one\n") + entry(stdout, "two"), line(7, "one") + line(7, "two")},
		"three parts": {
			entry(stdout+partial, a) + entry(stdout+partial, b) + entry(stdout, "c\n") + entry(stdout, "next\n"),
			line(7, a+b+"c") + line(7, "next"),
		},
		"cut by journald": {entry(stdout+lineMax, a) + entry(stdout, "c"), line(7, a+"c")},
		"other streams between the parts": {
			entry(stdout+partial, a) + entry(another+partial, b) + entry(stderr, "oh\n") +
				entry(stdout, "1\n") + entry(another, "2\n"),
			line(7, "oh") + line(7, a+"1") + line(8, b+"2"),
		},
		"cut in a character": {entry(stdout+partial, a+"\xc3") + entry(stdout, "\xa4\n"), line(7, a+"ä")},
		"a program's last output": {
			entry(stdout+partial, "bye") + entry(another, "ended"), line(7, "bye") + line(8, "ended"),
		},
		"no end":              {entry(stdout+partial, a), line(7, a)},
		"colours":             {entry(stdout, "\x1b[1mbold\x1b[0m\n"), line(7, "bold")},
		"several lines":       {entry(stdout, "one\ntwo"), line(7, "one\n    two")},
		"text":                {"an old line\n{}\n" + entry(stdout, "new"), "an old line\n{}\n" + line(7, "new")},
		"an incomplete entry": {entry(stdout, "one") + `{"MESSAGE":"tw`, line(7, "one")},
	} {
		var out strings.Builder
		printer := NewPrinter(&out)
		if _, err := io.Copy(printer, iotest.HalfReader(strings.NewReader(tc.input))); err != nil {
			t.Fatal(err)
		}
		if err := printer.Close(); err != nil || out.String() != tc.want {
			short := strings.NewReplacer(a, "A…", b, "B…")
			t.Errorf("%s: got %q, want %q: %v", name, short.Replace(out.String()), short.Replace(tc.want), err)
		}
	}
}

func TestEndlessLinesNeedLimitedMemory(t *testing.T) {
	t.Parallel()
	const parts, partSize = 600, 8192
	for _, streams := range []int{1, 3, parts} {
		var j Joiner
		passed := 0
		for n := range parts {
			part := Entry{PID: field(fmt.Sprint(n % streams)), Partial: "true", Message: field(make([]byte, partSize))}
			for _, e := range j.Add(part) {
				passed += len(e.Message)
			}
			if held := (n+1)*partSize - passed; held > MaxLine || held != j.size() {
				t.Fatalf("%d streams: %d bytes are not passed on, and it holds %d", streams, held, j.size())
			}
		}
	}
}
