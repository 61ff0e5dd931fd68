package host

import (
	"debug/elf"
	"debug/macho"
	"fmt"
	"path/filepath"
	"strings"

	"devctl/images"
	"devctl/internal/base/arch"
	"devctl/internal/engine"
	"devctl/stacks"
)

// CheckProcessor refuses programs in a NodeDir that the nodes of a stack cannot run. It ignores missing ones.
func CheckProcessor(dir string, spec *stacks.Spec) error {
	wanted := "linux/" + spec.NodeArchitecture()
	var wrong []string
	for _, name := range []string{images.DaemonBinary, "etcd", "etcdctl"} {
		if found := platformOf(filepath.Join(dir, name)); found != "" && found != wanted {
			wrong = append(wrong, name+" is for "+found)
		}
	}
	if len(wrong) == 0 {
		return nil
	}
	return fmt.Errorf("the nodes need programs for %s, but in %s, %s", wanted, dir, strings.Join(wrong, ", "))
}

// GetPrograms says how bin gets the programs for the nodes of a stack. A checkout only builds those for arm64 on request.
func GetPrograms(bin string, spec *stacks.Spec) string {
	if spec.Architecture == arch.ARM64 {
		return "run `make arm64 install` in devctl's checkout, or install an archive from `make dist`"
	}
	return engine.Reinstall(bin)
}

// platformOf returns what a program was compiled for, or "" if that is unknown.
func platformOf(path string) string {
	if program, err := macho.Open(path); err == nil {
		defer program.Close()
		return "macOS"
	}
	program, err := elf.Open(path)
	if err != nil {
		return ""
	}
	defer program.Close()
	switch program.Machine {
	case elf.EM_X86_64:
		return "linux/amd64"
	case elf.EM_AARCH64:
		return "linux/arm64"
	}
	return "linux/" + strings.ToLower(strings.TrimPrefix(program.Machine.String(), "EM_"))
}
