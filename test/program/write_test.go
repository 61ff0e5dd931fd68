package program_test

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"

	"golang.org/x/sync/errgroup"

	"devctl/test/program"
)

func TestWrittenProgramsRunWhileOthersStart(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	var all errgroup.Group
	all.SetLimit(16)
	for i := range 500 {
		all.Go(func() error {
			path := filepath.Join(dir, fmt.Sprint(i))
			if err := program.Write(path, "#!/bin/sh\n"); err != nil {
				return err
			}
			return exec.Command(path).Run()
		})
	}
	if err := all.Wait(); err != nil {
		t.Fatal(err)
	}
}
