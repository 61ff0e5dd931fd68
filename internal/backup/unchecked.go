package backup

import (
	"fmt"
	"strings"

	"devctl/internal/base/lists"
)

// WhyUnchecked returns why devctl could not read the data of a part, or "". It cannot restore such a part either.
func (i Info) WhyUnchecked(p Part) string {
	files := i.Files()
	for _, number := range i.FilesOf(p) {
		if why := files[number].Unchecked; why != "" {
			return why
		}
	}
	return ""
}

// UncheckedParts returns the parts whose data devctl could not read.
func (i Info) UncheckedParts() []Part {
	return lists.Filter(i.Parts(), func(p Part) bool { return i.WhyUnchecked(p) != "" })
}

// Unchecked describes these parts in one line. It returns "" if there are none.
func (i Info) Unchecked() string {
	parts := i.UncheckedParts()
	if len(parts) == 0 {
		return ""
	}

	texts := lists.Map(parts[:min(len(parts), maxNamed)], Part.String)
	if more := len(parts) - len(texts); more > 0 {
		texts = append(texts, fmt.Sprintf("and %d more", more))
	}
	return fmt.Sprintf("backup %s has the %s unchecked (%s), so devctl can export this data, but not restore it",
		i.Name, strings.Join(texts, ", "), i.WhyUnchecked(parts[0]))
}
