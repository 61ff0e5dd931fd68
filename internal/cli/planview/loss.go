package planview

import (
	"slices"
	"strings"

	"devctl/internal/ops/guard"
)

// LossText says what the plan would lose and how to allow it. It returns "" if there are no losses.
func (p Plan) LossText() string {
	if len(p.Losses) == 0 {
		return ""
	}
	var what, names, together []string
	for _, l := range p.Losses {
		what, names = append(what, l.String()), append(names, l.Name)
		if l.Together {
			together = append(together, l.Name)
		}
	}
	if guard.MovesBucket(p.Losses) {
		return strings.Join(what, ", ") + ": up refuses this, because another region or bucket needs another stack"
	}
	text := strings.Join(what, ", ") + ": up does this only with --allow-replace "
	if len(together) > 1 && !slices.Contains(names, guard.LossNetwork) {
		return text + together[0] + ", one machine at a time: the others are kept until then"
	}
	return text + strings.Join(names, ",")
}
