package daemon

import (
	"testing"

	"github.com/prometheus/procfs"
)

func TestIsReadOnly(t *testing.T) {
	t.Parallel()
	const program = "/usr/lib/devctl/devctld"
	for name, tc := range map[string]struct {
		file  string
		perms procfs.ProcMapPermissions
		want  bool
	}{
		"code":         {program, procfs.ProcMapPermissions{Read: true, Execute: true, Private: true}, true},
		"constants":    {program, procfs.ProcMapPermissions{Read: true, Private: true}, true},
		"variables":    {program, procfs.ProcMapPermissions{Read: true, Write: true, Private: true}, false},
		"another file": {"/usr/lib/libc.so.6", procfs.ProcMapPermissions{Read: true, Private: true}, false},
	} {
		if got := isReadOnly(&procfs.ProcMap{Pathname: tc.file, Perms: &tc.perms}, program); got != tc.want {
			t.Errorf("%s: got %t, want %t", name, got, tc.want)
		}
	}
}

func TestSettle(t *testing.T) {
	t.Parallel()
	if err := settle(); err != nil {
		t.Error(err)
	}
}
