package stackcmd_test

import (
	"strings"
	"testing"

	"devctl/internal/cli/clitest"
)

func TestInitChoosesZonesThatExist(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ region, size, letters string }{
		{"eu-west-1", "ha", "abc"},
		{"ap-northeast-1", "ha", "acd"},
		{"ap-northeast-1", "small", "a"},
		{"ca-central-1", "ha", "abd"},
		{"us-west-1", "ha", "ac"},
	} {
		w := clitest.NewWorld(t)
		w.Run("stack", "init", "prod", "--from", "aws", "--region", tc.region, "--size", tc.size).Want(t, 0)
		zones := w.Spec("prod").Network.Zones
		if strings.ReplaceAll(strings.Join(zones, ""), tc.region, "") != tc.letters {
			t.Errorf("%s in %s has the zones %v, want %s", tc.size, tc.region, zones, tc.letters)
		}
	}
}
