package planview

import (
	"slices"
	"strings"

	"devctl/internal/base/lists"
	"devctl/internal/ops/guard"
)

// LossText says what the plan would lose and how to allow it. It returns "" if there are no losses.
func (p Plan) LossText() string {
	if len(p.Losses) == 0 {
		return ""
	}
	what := lists.Map(p.Losses, guard.Loss.String)
	names := lists.Map(p.Losses, func(l guard.Loss) string { return l.Name })
	together := guard.Names(p.Losses, func(l guard.Loss) bool { return l.Together })
	if guard.MovesBucket(p.Losses) {
		return strings.Join(what, ", ") + ": up refuses this, because another region or bucket needs another stack"
	}
	text := strings.Join(what, ", ") + ": up does this only with --allow-replace "
	if len(together) > 1 && !slices.Contains(names, guard.LossNetwork) {
		return text + together[0] + ", one machine at a time: the others are kept until then"
	}
	return text + strings.Join(names, ",")
}
