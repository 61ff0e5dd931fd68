package clouds

import "testing"

// TestTwoMachines checks the paid parts of a stack without data on AWS. The rehearsals have a data node.
func TestTwoMachines(t *testing.T) {
	t.Parallel()
	s := newStack(t, "aws", map[string]string{awsImage: ami}, amazon)
	s.ups(shipped(t, "aws").edit(t, "count: 3 ", "count: 1 ", "count: 3\n", "count: 0\n", "min: 2", "min: 1", "shards: 3", "shards: 0"))
	for kind, want := range map[string]int{"Group": 2, "Volume": 1, "Eip": 2, "VpcEndpoint": 1} { // that for S3 is free
		if got := s.counts()[kind]; got != want {
			t.Errorf("there are %d of %s, want %d", got, kind, want)
		}
	}
}
