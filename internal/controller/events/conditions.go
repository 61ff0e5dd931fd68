package events

import (
	"maps"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/kinds/kind"
)

const (
	// conditionLine starts the keys of reported conditions among the lines in state.Told.
	conditionLine = "condition/"
	// These keep that value small.
	maxConditions = 100
	maxMessage    = 300 // bytes
)

// OfConditions reports the other conditions that have started or ended. before has the lines that were reported, and
// it adds the present ones to after.
func OfConditions(all api.Conditions, before, after map[string]string) (out []api.Event) {
	added := 0
	for _, c := range all.At(api.SeverityDown, api.SeverityDegraded) {
		key := conditionLine + string(c.Code) + "/" + c.Subject + "/" + c.Node
		if _, twice := after[key]; twice || c.Code.HasOwnEvents() || added == maxConditions {
			continue
		}
		added++

		if message, told := before[key]; told { // a new age or count in its message is not news
			after[key] = message
			continue
		}
		after[key] = strings.ToValidUTF8(c.Message[:min(len(c.Message), maxMessage)], "")
		out = append(out, api.Event{Level: kind.Warning, Node: c.Node, Message: c.String()})
	}

	for _, key := range slices.Sorted(maps.Keys(before)) {
		if _, lasts := after[key]; !lasts && strings.HasPrefix(key, conditionLine) {
			out = append(out, api.Event{Level: kind.Info, Message: "resolved: " + before[key]})
		}
	}
	return out
}
