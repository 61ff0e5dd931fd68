package host

import (
	"debug/elf"
	"debug/macho"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"devctl/stacks"
)

func TestProgramsForAnotherProcessor(t *testing.T) {
	t.Parallel()
	linux := func(machine elf.Machine) elf.Header64 {
		return elf.Header64{Ident: [16]byte{0x7f, 'E', 'L', 'F', 2, 1, 1}, Machine: uint16(machine), Version: 1}
	}
	bin := t.TempDir()
	cloud := stacks.Spec{Provider: stacks.ProviderAWS}
	arm := stacks.Spec{Provider: stacks.ProviderServers, Architecture: "arm64"}
	for _, step := range []struct {
		folder          string
		header          any
		spec            stacks.Spec
		verdict, detail string
	}{
		{".", macho.FileHeader{Magic: macho.Magic32}, cloud, VerdictFail, "devctld is for macOS"},
		{".", linux(elf.EM_AARCH64), cloud, VerdictFail, "devctld is for linux/arm64, etcd is for linux/arm64"},
		{"cloud", linux(elf.EM_X86_64), cloud, VerdictOK, "4 programs"},
		{".", linux(elf.EM_AARCH64), arm, VerdictOK, "4 programs"},
		{".", linux(elf.EM_X86_64), arm, VerdictFail, "need programs for linux/arm64"},
		{"arm64", linux(elf.EM_AARCH64), arm, VerdictOK, "4 programs"},
	} {
		dir := filepath.Join(bin, step.folder)
		program, err := binary.Append(nil, binary.LittleEndian, step.header)
		for _, name := range []string{"pulumi", "devctld", "etcd", "etcdctl"} {
			err = errors.Join(err, os.MkdirAll(dir, 0o755), os.WriteFile(filepath.Join(dir, name), program, 0o755))
		}
		if err != nil {
			t.Fatal(err)
		}
		got := checkBinaries(bin, &step.spec)
		if got.Verdict != step.verdict || !strings.Contains(got.Detail, step.detail) {
			t.Errorf("got %+v, want %s: %s", got, step.verdict, step.detail)
		}
	}
}
