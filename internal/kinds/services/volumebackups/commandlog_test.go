package volumebackups

import (
	"fmt"
	"slices"
	"testing"
)

func TestCommandLogJoinsPieces(t *testing.T) {
	t.Parallel()
	var got []string
	log := &commandLog{log: func(line string) { got = append(got, line) }}

	for _, piece := range []string{"cat: ", "/missing", ": No such file\nsecond\n", "\n", "last"} {
		fmt.Fprint(log, piece)
	}
	log.endLine()

	if want := []string{"cat: /missing: No such file", "second", "last"}; !slices.Equal(got, want) {
		t.Errorf("the log has %q, want %q", got, want)
	}
}
