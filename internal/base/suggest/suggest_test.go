package suggest

import "testing"

func TestNearest(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{"stauts": "status", "DEPLOY": "deploy", "dest": "destroy", "kubernetes": "", "x": ""} {
		if got := Nearest(name, []string{"up", "status", "deploy", "destroy"}); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}
