package redis

import (
	"bufio"
	"strings"
	"testing"
)

func FuzzReadReply(f *testing.F) {
	for _, text := range []string{"+OK\r\n", ":42\r\n", "-NOPERM no\r\n", "$5\r\nhello\r\n", "$-1\r\n", "*1\r\n", "$9999999999\r\n", "\r\n", "$3\r\nhello\r\n"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		reply, err := readReply(bufio.NewReader(strings.NewReader(text)))
		if err == nil && !strings.Contains(text, reply+"\r\n") {
			t.Errorf("%q became %q", text, reply)
		}
	})
}

func TestReadReply(t *testing.T) {
	t.Parallel()
	for text, want := range map[string][2]string{
		"+OK\r\n":            {"OK", ""},
		":42\r\n":            {"42", ""},
		"$5\r\nhello\r\n":    {"hello", ""},
		"$0\r\n\r\n":         {"", ""},
		"-LOADING it is\r\n": {"", "LOADING it is"},
		"$-1\r\n":            {"", "reply is null"},
		"$17000000\r\n":      {"", "reply of size 17000000"},
		"?1\r\n":             {"", `reply of unexpected kind '?'`},
		"*1\r\n":             {"", "read reply: EOF"},
		"*x\r\n":             {"", `reply "*x\r\n" has no valid size`},

		"*2\r\n:1\r\n*1\r\n$1\r\na\r\n": {"1\na", ""},
		strings.Repeat("*1\r\n", 99):    {"", "reply has arrays at depth 8"},
		"HTTP/1.1 400 no\n":             {"", `reply "HTTP/1.1 400 no\n" is not RESP`},
		"$5\r\nhel":                     {"", "reply of 5 bytes ends early"},
		"+OK":                           {"", "read reply: EOF"},
	} {
		got, err := readReply(bufio.NewReader(strings.NewReader(text)))
		message := ""
		if err != nil {
			message = err.Error()
		}
		if got != want[0] || message != want[1] {
			t.Errorf("%q: %q, %q, want %q", text, got, message, want)
		}
	}
}
