package statuscmd_test

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v3"

	"devctl/internal/cli/clitest"
	"devctl/internal/cli/view"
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
