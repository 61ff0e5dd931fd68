package upcmd_test

import (
	"testing"

	"devctl/internal/base/arch"
	"devctl/internal/cli/clitest"
	"devctl/internal/ops/serviceimages"
)

func TestUpWithoutAnEmulator(t *testing.T) {
	t.Parallel()
	w := onServerWith(t, "  devctl:architecture: arm64\n  devctl:services: [compose.yaml]\n", nil)
	beforeFirstUp(w)
	w.Env.Present = false
	w.Write("stacks/compose.yaml", "services: {web: {build: ./web}}")
	store := &clitest.FakeImages{NoEmulator: arch.Errorf("install an emulator")}
	w.Fake.ImageStore = func(architecture string) (serviceimages.Store, error) {
		if architecture != arch.ARM64 {
			t.Errorf("the images are for %q", architecture)
		}
		return store, nil
	}
	w.Write("stacks/web/Dockerfile", "FROM scratch\nRUN make\n")
	w.Run("preview").Want(t, 1, "nothing was changed: install an emulator")
	w.Run("up", "--yes").Want(t, 1, "nothing was changed: install an emulator")

	w.Write("stacks/web/Dockerfile", "FROM scratch\nCOPY . /\n")
	w.Run("preview").Want(t, 0)
}

func TestDeployForOtherProcessors(t *testing.T) {
	t.Parallel()
	w := onServerWith(t, "", nil)
	running := w.Spec("local").Deployment(clitest.Images().Deployed(), nil)
	running.Architecture = arch.ARM64
	w.Cluster.Desired = &running
	w.Run("deploy").Want(t, 1, "write `devctl:architecture: arm64` into the spec")
	if len(w.Cluster.Deploys) > 0 {
		t.Error("it has sent a deployment")
	}
}
