package planview

import (
	"testing"

	"devctl/internal/engine"
)

func TestNodeWithUnknownVolumesIsAnOutage(t *testing.T) {
	t.Parallel()
	events := []engine.Event{
		tagged(engine.OpSame, "aws:ebs/volume:Volume", "disk-data-1", "data", "data-1"),
		tagged(engine.OpReplace, "aws:ec2/networkInterface:NetworkInterface", "data-1", "data", "data-1", forced("subnetId")),
	}
	g := New(Input{Stack: "prod", Provider: "aws", NoShards: true, Events: events}).Groups[0]
	if g.Notice != NoticeOutage || g.Why != "services with volumes stop until their node is back" {
		t.Errorf("users notice %s: %s", g.Notice, g.Why)
	}
}
