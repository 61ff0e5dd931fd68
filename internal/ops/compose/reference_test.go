package compose

import (
	"fmt"
	"strings"
)

// keyTable returns the table of keys, as Markdown.
func keyTable() string {
	var b strings.Builder
	short := strings.NewReplacer(".[]", "", ".*", "")
	for _, topic := range topics {
		fmt.Fprintf(&b, "\n### %s\n\n| Keys | Result | |\n|---|---|---|\n", topic.title)
		for _, r := range topic.rules {
			var names []string
			for _, key := range r.keys {
				if name, top := strings.CutPrefix(short.Replace(key), "/"); top {
					names = append(names, "top-level `"+name+"`")
				} else {
					names = append(names, "`"+name+"`")
				}
			}
			result := string(r.treatment)
			if len(r.usual) > 0 {
				result += ", unless `" + strings.Join(r.usual, "` or `") + "`"
			}
			fmt.Fprintf(&b, "| %s | %s | %s |\n", strings.Join(names, ", "), result, r.text)
		}
	}
	return b.String()
}
