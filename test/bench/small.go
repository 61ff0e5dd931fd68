package main

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
)

var localNetwork = regexp.MustCompile(`198\.18\.\d+\.0/24`)

// standSmall replaces the stack with the one of `devctl init`. It runs one service.
func (b *bench) standSmall() error {
	return b.standInit(func() error { return b.writeApps("compose.yaml", "", 0, "") })
}

// standInit is standSmall for any Compose file.
func (b *bench) standInit(writeCompose func() error) error {
	progress("starting the stack of init")
	file := b.specFile(stackName)
	if err := errors.Join(b.destroy(), b.buildApp(), writeCompose()); err != nil {
		return err
	}
	if err := os.Remove(file); err != nil {
		return err
	}
	if _, err := b.devctl("init"); err != nil {
		return err
	}
	spec, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	if err := os.WriteFile(file, localNetwork.ReplaceAll(spec, []byte(prefix+".0/24")), 0o644); err != nil {
		return err
	}
	_, err = b.devctl("up", "--yes")
	return err
}

// removeSmall undoes standSmall.
func (b *bench) removeSmall() error {
	err := errors.Join(b.spec(), b.destroy())
	_, kept := b.uninterrupted().command("docker", "rmi", appImage)
	return errors.Join(err, kept)
}

// buildApp builds appImage from the web server of the end-to-end tests.
func (b *bench) buildApp() error {
	folder := filepath.Join(b.dir, "app")
	if err := b.goBuild("./test/e2e/testdata/app", filepath.Join(folder, "app")); err != nil {
		return err
	}
	const dockerfile = "FROM scratch\nCOPY app /\nENV BOOT=0s\nENTRYPOINT [\"/app\"]\n" // a slow boot would hide differences
	if err := os.WriteFile(filepath.Join(folder, "Dockerfile"), []byte(dockerfile), 0o644); err != nil {
		return err
	}
	_, err := b.command("docker", "build", "--tag", appImage, folder)
	return err
}
