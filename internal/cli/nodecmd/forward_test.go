package nodecmd_test

import (
	"strings"
	"testing"

	"devctl/internal/cli/clitest"
)

func TestForwardAndCopyMistakes(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]string{
		"forward db 0": "is not a TCP port", "forward db 70000:80": "is not a TCP port", "forward db 53/udp": "is not a TCP port",
		"cp a ./b:c": "must be SERVICE:PATH", "cp db:/a web:/b": "must be SERVICE:PATH", "cp a db:": "must be SERVICE:PATH",
	} {
		clitest.NewWorld(t).Run(strings.Fields(args)...).Want(t, 2, want)
	}
}
