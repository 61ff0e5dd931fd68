package engine

import (
	"debug/buildinfo"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"

	"github.com/blang/semver"
	"github.com/pulumi/pulumi/sdk/v3"

	"devctl/internal/base/child"
)

// findPulumi returns the path of the CLI in dir. It must have the SDK's version, or a later one with the same major number.
func findPulumi(dir string) (string, error) {
	path, err := filepath.Abs(filepath.Join(dir, "pulumi"))
	if err != nil {
		return "", err
	}
	info, err := buildinfo.ReadFile(path)
	if err != nil {
		return "", err
	}
	if info.Path != "github.com/pulumi/pulumi/pkg/v3/cmd/pulumi" {
		return "", fmt.Errorf("%s is not Pulumi, this devctl needs v%s", path, Version())
	}
	found, err := versionOf(path, info)
	if err != nil {
		return "", fmt.Errorf("read the version of %s: %w", path, err)
	}
	if found.Major != sdk.Version.Major || found.LT(sdk.Version) {
		return "", fmt.Errorf("%s is v%s, this devctl needs v%s or a later v%d", path, found, Version(), sdk.Version.Major)
	}
	return path, nil
}

// recordedVersion matches a release's version in Go's build information: that of the module, or the one in the linker's flags.
var recordedVersion = regexp.MustCompile(`(?:/pulumi/pkg/v3\t|/version\.Version=)v?(\d+\.\d+\.\d+)[\s"]`)

// versionOf only starts pulumi if the file does not record its version, because that takes 0.2 s.
func versionOf(path string, info *buildinfo.BuildInfo) (semver.Version, error) {
	if found := recordedVersion.FindStringSubmatch(info.String()); found != nil {
		return semver.Parse(found[1])
	}
	cmd := exec.Command(path, "version")
	cmd.Env = append(os.Environ(), "PULUMI_SKIP_UPDATE_CHECK=true")
	out, err := child.OutputOf(cmd)
	if err != nil {
		return semver.Version{}, err
	}
	return semver.ParseTolerant(out)
}
