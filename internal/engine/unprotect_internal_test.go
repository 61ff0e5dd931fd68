package engine

import (
	"encoding/json"
	"testing"
)

func TestUnprotectedKeepsOtherResources(t *testing.T) {
	t.Parallel()
	state, err := unprotected([]byte(`{"deployment": {"resources": [
		{"urn": "urn:pulumi:prod::shop::devctl:index:Cluster$aws:ebs/volume:Volume::disk-data-1", "type": "aws:ebs/volume:Volume", "protect": true},
		{"urn": "urn:pulumi:prod::shop::aws:ebs/volume:Volume::own", "type": "aws:ebs/volume:Volume", "protect": true},
		{"urn": "urn:pulumi:prod::shop::devctl:index:Cluster$aws:rds/instance:Instance::orders", "type": "aws:rds/instance:Instance", "protect": true}]}}`),
		[]string{"aws:ebs/volume:Volume"})
	if err != nil {
		t.Fatal(err)
	}

	var got struct {
		Deployment struct{ Resources []struct{ Protect bool } }
	}
	if err := json.Unmarshal(state, &got); err != nil {
		t.Fatal(err)
	}
	if all := got.Deployment.Resources; all[0].Protect || !all[1].Protect || !all[2].Protect {
		t.Errorf("the state is %s", state)
	}
}
