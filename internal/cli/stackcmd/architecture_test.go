package stackcmd_test

import (
	"errors"
	"strings"
	"testing"
)

func TestInitFindsTheArchitecture(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		processors [3]string // empty for a server that does not answer
		want       string
		refusal    string
	}{
		"amd64":      {processors: [3]string{"x86_64", "x86_64", "x86_64"}},
		"arm64":      {processors: [3]string{"", "aarch64", "aarch64"}, want: "arm64"},
		"no answers": {},
		"mixed": {
			processors: [3]string{"aarch64", "", "x86_64"},
			refusal:    "root@203.0.113.1 has an arm64 processor, and root@203.0.113.3 an amd64 one",
		},
	} {
		t.Run(name, func(t *testing.T) {
			w, _ := newApp(t)
			w.Fake.AskProcessor = func(target string) (string, error) {
				if processor := test.processors[target[len(target)-1]-'1']; processor != "" {
					return processor, nil
				}
				return "", errors.New("no connection")
			}
			result := w.Run(strings.Fields(initOnServer + " --server root@203.0.113.2 --server root@203.0.113.3")...)
			if test.refusal != "" {
				result.Want(t, 1, "nothing was written", test.refusal)
				return
			}
			result.Want(t, 0)
			if got := w.Spec("prod").Architecture; got != test.want {
				t.Errorf("the spec has %q, want %q", got, test.want)
			}
		})
	}
}
