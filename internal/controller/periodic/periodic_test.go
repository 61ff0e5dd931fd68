package periodic

import "testing"

func TestLongGone(t *testing.T) {
	t.Parallel()
	const grace = 60
	absences := map[string]int{}
	for look := range grace {
		absent := []string{"worker-0aaaaaaa", "worker-0bbbbbbb"}
		if look == grace/2 {
			absent = absent[:1] // the other one is found once
		}
		got := LongGone(absent, absences, func(string) int { return grace })
		if want := look == grace-1; want != (len(got) == 1) || want && got[0] != "worker-0aaaaaaa" {
			t.Errorf("after look %d %v are long gone", look+1, got)
		}
	}
}
