package docker

import (
	"fmt"
	"strings"
	"testing"
)

func TestErrorsInProgress(t *testing.T) {
	t.Parallel()
	for last, want := range map[string]string{
		`{"status": "done"}`: "<nil>",
		`{"error": "old"}`:   "old",
		`{"error": "both", "errorDetail": {"message": "both"}}`: "both",
		`{"errorDetail": {"message": "new"}}`:                   "new",
		`{"errorDetail": {"code": 1}}`:                          "an error without a message",
	} {
		if text, err := drain(strings.NewReader(`{"stream": "step 1"}` + last)); fmt.Sprint(err) != want || !strings.HasPrefix(text, "step 1") {
			t.Errorf("%s: got %q and %v, want %s", last, text, err, want)
		}
	}
}
