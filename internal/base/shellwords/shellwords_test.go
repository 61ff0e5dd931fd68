package shellwords

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

var words = []string{"plain", "", "two words", "it's", `"$HOME" \ *`, "a\nb", "`id`;", "~", "ä"}

func TestAShellReadsTheSameWords(t *testing.T) {
	var readable []string
	for _, word := range words {
		readable = append(readable, Readable(word))
	}
	for _, text := range []string{Join(words), strings.Join(readable, " ")} {
		printed, err := exec.Command("sh", "-c", `printf '%s|' `+text).Output()
		if got := strings.Split(string(printed), "|"); err != nil || !slices.Equal(got[:len(got)-1], words) {
			t.Errorf("%s became %q: %v", text, got, err)
		}
	}
}

func TestReadableKeepsPlainWords(t *testing.T) {
	const word = "root@host:/a/B_1.c-d+e=f"
	if got := Readable(word); got != word {
		t.Errorf("got %s", got)
	}
}
