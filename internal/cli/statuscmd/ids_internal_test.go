package statuscmd

import "testing"

func TestShortID(t *testing.T) {
	t.Parallel()
	for id, want := range map[string]string{
		"4b227777d4dd1fc61c6f884f48641d02": "4b227777d4dd", "i-04b227777d4dd1fc6": "i-04b227777d4dd1fc6", "312456789": "312456789",
	} {
		if got := shortID(id); got != want {
			t.Errorf("%s is shown as %s, want %s", id, got, want)
		}
	}
}
