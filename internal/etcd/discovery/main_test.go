package discovery

import (
	"testing"

	"devctl/test/size"
)

func TestMain(m *testing.M) { size.RunWaiting(m) }
