package stackcmd_test

import (
	"testing"

	"devctl/internal/cli/clitest"
)

func TestInit(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Run("init").Want(t, 2, "has no compose.yaml")
	w.Write("compose.yaml", "services: {web: {image: web, logging: {driver: local}}}")
	w.Run("init", "shop").Want(t, 0)
	w.Run("config", "check").Want(t, 0, "the spec of stack shop is valid", "note: DIR/compose.yaml:1:30: services.web.logging: has no effect")
	w.Run("init", "shop").Want(t, 1, "Pulumi.shop.yaml already exists")
	w.Write(".env", "A='b")
	w.Run("config", "check").Want(t, 2, "DIR/.env: ")
}
