package rollout

import (
	"testing"

	"devctl/api"
)

func TestOnlyProgressOfImagesExtendsTheWait(t *testing.T) {
	t.Parallel()
	status := func(unit, message string) api.Status {
		return api.Status{Nodes: []api.NodeStatus{{Name: "main-1", Units: []api.UnitStatus{{Name: unit, Message: message}}}}}
	}
	const unit, first = "devctl-image-web.service", `level=INFO msg=unpacking processed="10 MiB"`
	for message, want := range map[string]bool{
		first: false,
		`level=INFO msg=unpacking processed="20 MiB"`:                        true,
		`level=INFO msg=fetching done="2 MiB" of="8 MiB"`:                    true,
		`level=INFO msg="waiting for another image" step="fetching done=1B"`: true,
		`level=INFO msg=fetching of="8 MiB"`:                                 false,
		`level=WARN msg="retrying soon" error="answer 403"`:                  false,
	} {
		if got := imagesMoved(status(unit, first), status(unit, message)); got != want {
			t.Errorf("%s: got %v", message, got)
		}
	}
	if imagesMoved(api.Status{}, status("app-web-1.service", first)) {
		t.Error("the log of a service counts as progress")
	}
}
