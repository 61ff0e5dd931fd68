package docker

import (
	"context"
	"crypto/rand"
	"debug/elf"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"devctl/images"
	"devctl/internal/base/arch"
	"devctl/internal/image/layers"
)

func (e *Engine) noEmulator() error {
	return arch.Errorf("Docker cannot run programs for %s, so it cannot build images for the nodes: "+
		"install the package qemu-user-static on its machine, or deploy from a machine with that processor", e.Architecture)
}

// CheckBuildable is CheckEmulator if Docker must run programs to build one of these images of the set.
func (e *Engine) CheckBuildable(ctx context.Context, set *images.Set, refs []string) error {
	for _, img := range set.Services {
		if !slices.Contains(refs, img.Ref) || !runsCommands(img) {
			continue
		}
		exists, err := e.ImageExists(ctx, img.Ref)
		if err != nil {
			return err
		}
		if !exists {
			return e.CheckEmulator(ctx)
		}
	}
	return nil
}

// CheckEmulator returns an *arch.Error if builds cannot run programs for the nodes' processor. It tries a small build,
// because Docker's API does not say that. It ignores other failures, which a real build explains better.
func (e *Engine) CheckEmulator(ctx context.Context) error {
	if foreign, _ := e.foreign(ctx); !foreign {
		return nil
	}
	dir, err := os.MkdirTemp(layers.TempDir(), "devctl-build-")
	if err != nil {
		return fmt.Errorf("create a temporary folder: %w; set TMPDIR to a writable folder", err)
	}
	defer os.RemoveAll(dir)
	if err := os.WriteFile(filepath.Join(dir, "true"), trueProgram(e.Architecture), 0o755); err != nil {
		return fmt.Errorf("write a program for %s: %w", e.Architecture, err)
	}
	unique := strings.ToLower(rand.Text()) // so that the build cache does not answer
	ref := ownRepository + "emulator:" + unique
	text := fmt.Sprintf("FROM scratch\nCOPY true /\nRUN [\"/true\", %q]\n", unique)
	err = e.buildImage(ctx, ref, images.Build{Context: dir, Inline: text})
	if lacking, found := errors.AsType[*arch.Error](err); found {
		return lacking
	}
	return e.Call(ctx, "remove image "+ref, func(ctx context.Context) error { return e.removeTag(ctx, ref) })
}

// trueProgram returns a Linux program that only exits with 0.
func trueProgram(architecture string) []byte {
	machine := elf.EM_X86_64
	code := "\x31\xff" + "\xb8\x3c\x00\x00\x00" + "\x0f\x05" // xor edi, edi; mov eax, SYS_exit; syscall
	if architecture == arch.ARM64 {
		machine = elf.EM_AARCH64
		code = "\x00\x00\x80\xd2" + "\xa8\x0b\x80\xd2" + "\x01\x00\x00\xd4" // mov x0, 0; mov x8, SYS_exit; svc 0
	}
	const (
		address     = 0x400000
		headerSize  = 64
		segmentSize = 56
	)
	size := uint64(headerSize + segmentSize + len(code))
	headers := struct {
		File    elf.Header64
		Segment elf.Prog64
	}{
		elf.Header64{
			Ident: [16]byte{0x7f, 'E', 'L', 'F', byte(elf.ELFCLASS64), byte(elf.ELFDATA2LSB), byte(elf.EV_CURRENT)},
			Type:  uint16(elf.ET_EXEC), Machine: uint16(machine), Version: uint32(elf.EV_CURRENT),
			Entry: address + headerSize + segmentSize, Ehsize: headerSize, Phoff: headerSize, Phentsize: segmentSize, Phnum: 1,
		},
		elf.Prog64{
			Type: uint32(elf.PT_LOAD), Flags: uint32(elf.PF_R | elf.PF_X),
			Vaddr: address, Filesz: size, Memsz: size, Align: 1 << 16,
		},
	}
	program, _ := binary.Append(nil, binary.LittleEndian, headers) // all fields have fixed sizes
	return append(program, code...)
}
