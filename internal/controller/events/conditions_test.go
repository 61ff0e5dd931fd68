package events_test

import (
	"slices"
	"testing"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/controller/events"
)

func TestEachConditionIsReportedOnce(t *testing.T) {
	t.Parallel()
	kills := func(count int) api.Condition {
		return api.CodeOutOfMemory.Of("web", "%d kills", count).WithNext("raise its limit")
	}
	others := api.Conditions{
		api.CodeNodeMissing.Of("worker-1", "has its own event"),
		api.CodeNodeDrained.Of("worker-2", "a note"),
		api.CodeServiceStarting.Of("wiki", "progress"),
	}

	told := map[string]string{"endpoint": "the line of a kind"}
	for _, step := range []struct {
		name string
		now  api.Conditions
		want []string
	}{
		{"it starts", append(others, kills(3)), []string{"warning: 3 kills; raise its limit"}},
		{"its message changes", api.Conditions{kills(4)}, nil},
		{"it ends", nil, []string{"info: resolved: 3 kills"}},
		{"later", nil, nil},
	} {
		after := map[string]string{}
		got := lists.Map(events.OfConditions(step.now, told, after), func(e api.Event) string { return e.Level + ": " + e.Message })
		if !slices.Equal(got, step.want) {
			t.Errorf("%s: got %q, want %q", step.name, got, step.want)
		}
		told = after
	}
}
