// Command release packs the archives that users install. `make dist` builds the programs into bin/OS/ARCH and runs it
// with the time of the commit and the platforms. The same commit and Debian packages always give the same bytes.
package main

import (
	"archive/tar"
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/klauspost/compress/gzip" // several times faster than Go's own

	"devctl/internal/base/arch"
	"devctl/internal/base/version"
)

const (
	// cloudPlatform is the platform of all cloud machines, and of most servers.
	cloudPlatform = "linux/" + arch.AMD64
	// armPlatform is that of the other servers. Their images are not shipped, because a release would need an emulator.
	armPlatform = "linux/" + arch.ARM64
)

var (
	client = []string{"devctl", "pulumi"}
	// local are the other programs that local stacks need. They run in containers, so they are always for Linux.
	local = []string{"devctl-supervisor", "devctld", "etcd", "etcdctl", "etcdutl"}
	// cloud are the programs that devctl installs on cloud machines and servers.
	cloud = []string{"devctld", "etcd", "etcdctl"}
)

func main() {
	seconds, err := strconv.ParseInt(os.Args[1], 10, 64)
	if err == nil {
		created, cloudBin := time.Unix(seconds, 0).UTC(), filepath.Join("bin", cloudPlatform)
		err = saveImages(context.Background(), filepath.Join(cloudBin, "images"), cloudBin, created)
		if err == nil {
			err = run("dist", "bin", created, os.Args[2:])
		}
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

// run writes the archives, the Debian packages and their checksums to a new folder. The programs are in bin/OS/ARCH.
func run(dir, bin string, created time.Time, platforms []string) error {
	if err := errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o755)); err != nil {
		return err
	}
	var sums strings.Builder
	write := func(name string, data []byte) error {
		fmt.Fprintf(&sums, "%x  %s\n", sha256.Sum256(data), name)
		fmt.Printf("%s: %d MiB\n", filepath.Join(dir, name), len(data)>>20)
		return os.WriteFile(filepath.Join(dir, name), data, 0o644)
	}
	for _, platform := range platforms {
		archive, err := pack(bin, platform, created)
		if err != nil {
			return fmt.Errorf("pack the archive for %s: %w", platform, err)
		}
		if err := write(folder(platform)+".tar.gz", archive); err != nil {
			return err
		}
		if architecture, linux := strings.CutPrefix(platform, "linux/"); linux {
			deb, err := packDeb(archive, architecture, created)
			if err != nil {
				return fmt.Errorf("pack the Debian package for %s: %w", platform, err)
			}
			if err := write("devctl_"+version.Version+"_"+architecture+".deb", deb); err != nil {
				return err
			}
		}
	}
	return os.WriteFile(filepath.Join(dir, "SHA256SUMS"), []byte(sums.String()), 0o644)
}

// packDeb returns a Debian package with the files of an archive.
func packDeb(archive []byte, architecture string, created time.Time) ([]byte, error) {
	cmd := exec.Command("scripts/deb", version.Version, architecture)
	cmd.Env = append(os.Environ(), fmt.Sprint("SOURCE_DATE_EPOCH=", created.Unix()))
	cmd.Stdin, cmd.Stderr = bytes.NewReader(archive), os.Stderr
	return cmd.Output()
}

// folder returns the name of the only folder in a platform's archive.
func folder(platform string) string { return "devctl-" + strings.ReplaceAll(platform, "/", "-") }

// pack returns the archive for a platform. Its folders cloud and arm64 are for machines with amd64 and arm64.
func pack(bin, platform string, created time.Time) ([]byte, error) {
	var archive bytes.Buffer
	compressed := gzip.NewWriter(&archive)
	w := tar.NewWriter(compressed)
	add := func(name string, mode int64, data []byte) error {
		header := tar.Header{Name: folder(platform) + "/" + name, Mode: mode, Size: int64(len(data)), ModTime: created}
		if err := w.WriteHeader(&header); err != nil {
			return err
		}
		_, err := w.Write(data)
		return err
	}
	found := contents{modules: map[string]component{}}
	addProgram := func(name, path string) error {
		program, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		return errors.Join(found.addProgram(name, program), add(name, 0o755, program))
	}

	nodePlatform := "linux/" + filepath.Base(platform)
	for _, name := range local {
		if err := addProgram(name, filepath.Join(bin, nodePlatform, name)); err != nil {
			return nil, err
		}
	}
	for _, name := range client {
		if err := addProgram(name, filepath.Join(bin, platform, name)); err != nil {
			return nil, err
		}
	}
	addForMachines := func(dir, machines, name string) error {
		if machines != nodePlatform {
			return addProgram(dir+"/"+name, filepath.Join(bin, machines, name))
		}
		return w.WriteHeader(&tar.Header{
			Typeflag: tar.TypeSymlink, Name: folder(platform) + "/" + dir + "/" + name, Linkname: "../" + name, Mode: 0o777, ModTime: created,
		})
	}
	for _, name := range cloud {
		if err := errors.Join(addForMachines("cloud", cloudPlatform, name), addForMachines(arch.ARM64, armPlatform, name)); err != nil {
			return nil, err
		}
	}
	shipped := os.DirFS(filepath.Join(bin, cloudPlatform, "images"))
	files, err := fs.Glob(shipped, "*")
	if err != nil {
		return nil, err
	}
	for _, name := range files {
		data, err := fs.ReadFile(shipped, name)
		if err != nil {
			return nil, err
		}
		if err := add("cloud/images/"+name, 0o644, data); err != nil {
			return nil, err
		}
	}
	if err := errors.Join(found.addImages(shipped), found.addConsole(os.DirFS("."))); err != nil {
		return nil, err
	}
	licences, err := found.licences()
	if err != nil {
		return nil, err
	}
	bom, err := found.bom()
	if err != nil {
		return nil, err
	}
	err = errors.Join(add("LICENSES.txt", 0o644, licences), add("sbom.cdx.json", 0o644, bom), w.Close(), compressed.Close())
	return archive.Bytes(), err
}
