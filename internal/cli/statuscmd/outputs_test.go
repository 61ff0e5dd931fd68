package statuscmd_test

import (
	"encoding/json"
	"fmt"
	"regexp"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v3"

	"devctl/internal/cli/clitest"
	"devctl/internal/cli/view"
	"devctl/internal/engine"
)

func TestOutputs(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	clitest.Golden(t, "outputs.txt", w.Run("outputs").Want(t, 0).Out)
	clitest.Golden(t, "outputs.json", w.Run("outputs", "-o", "json").Want(t, 0).Out)
	r := w.Run("outputs", "-o", "json", "--show-secrets").Want(t, 0)
	var shown struct{ Redis view.RedisView }
	if err := json.Unmarshal([]byte(r.Out), &shown); err != nil {
		t.Fatal(err)
	}
	want := view.RedisView{Address: "198.18.0.10", Port: 7010, Username: "app", Password: "app-secret", URL: "redis://app:app-secret@198.18.0.10:7010"}
	if d := cmp.Diff(want, shown.Redis); d != "" {
		t.Error(d)
	}
	var both [2]map[string]any
	if err := json.Unmarshal([]byte(w.Run("outputs", "-o", "json").Out), &both[0]); err != nil {
		t.Fatal(err)
	}
	if err := yaml.Unmarshal([]byte(w.Run("outputs", "-o", "yaml").Out), &both[1]); err != nil {
		t.Fatal(err)
	}
	if fmt.Sprint(both[0]) != fmt.Sprint(both[1]) {
		t.Errorf("JSON %v\nYAML %v", both[0], both[1])
	}
}

func TestOutputsHaveTheIDsOfTheCloud(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Env.Outputs["vpcId"] = engine.Output{Value: "vpc-1"}
	w.Env.Outputs["subnetIds"] = engine.Output{Value: []any{"subnet-1", "subnet-2"}}
	w.Env.Outputs["securityGroupIds"] = engine.Output{Value: map[string]any{"worker": "sg-1"}}

	for format, want := range map[string]string{
		"table": `(?s)vpc +vpc-1\n  subnets +subnet-1, subnet-2\nworker security group +sg-1\n$`,
		"json":  `"securityGroupIds": \{\s+"worker": "sg-1"`,
	} {
		if got := w.Run("outputs", "-o", format).Want(t, 0).Out; !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("the %s is:\n%s", format, got)
		}
	}
}
