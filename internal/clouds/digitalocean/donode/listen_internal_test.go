package donode

import (
	"testing"

	"devctl/internal/controller"
)

func TestControllerListensAtThePublicAddressToo(t *testing.T) {
	t.Parallel()
	var config controller.Config
	if err := (Cloud{}).Equip(&config); err != nil || config.Listen != ":9443" {
		t.Errorf("it listens at %q: %v", config.Listen, err)
	}
}
