package imageload

import (
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"devctl/test/program"
)

// TestPodmanHangs has a podman that reads for a moment, and then stops. Like TestTwoUnitsLoadOneImage, it is not parallel.
func TestPodmanHangs(t *testing.T) {
	if _, err := bytesRead(os.Getpid()); err != nil {
		t.Skip("the kernel does not count what a process reads")
	}
	b := newBench(t)
	if err := program.Write(b.loader.Podman, "#!/bin/sh\nexec sleep 600\n"); err != nil {
		t.Fatal(err)
	}
	b.loader.Stall = 50 * time.Millisecond
	if err := b.loader.load(t.Context(), "archive"); !errors.Is(err, errHangs) {
		t.Errorf("got %v", err)
	}
	if told := b.told.String(); len(Progress(told)) == 0 || !strings.HasPrefix(b.loader.ofOthers(), "unpacking processed=") {
		t.Errorf("other loaders learn %q, and the log has:\n%s", b.loader.ofOthers(), told)
	}
}
