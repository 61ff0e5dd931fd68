// Package docscmd has `devctl docs`, which shows the manual in the terminal.
package docscmd

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"devctl/internal/base/lists"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/manual"
	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
	"devctl/internal/ops"
)

const (
	maxWidth   = 100 // longer lines are hard to read
	maxChoices = 12  // that an ambiguous term lists
)

// NewDocsCommand returns `devctl docs`.
func NewDocsCommand(sess *session.Session) *cobra.Command {
	var noPager bool

	cmd := &cobra.Command{
		Use:   "docs [TOPIC]",
		Short: "Read the manual, or search it",
		Long: `Shows a page or a section of the manual, which is built into devctl. Without TOPIC, it lists the pages.

TOPIC is the name of a page, PAGE/SECTION, or a term. devctl searches the index, then the headings, then the text.
If several topics match, it lists them and exits with 2.

On a terminal, the text goes to the pager in PAGER, or to less.`,
		Example: `  devctl docs
  devctl docs servers
  devctl docs failover   # searches for a term`,
		Annotations:       cmdutil.Needs(cmdutil.NoStack),
		ValidArgsFunction: completeTopics(sess),
		RunE: func(_ *cobra.Command, args []string) error {
			lines, err := read(sess, strings.TrimSpace(strings.Join(args, " ")))
			if err != nil {
				return err
			}

			if noPager {
				return output.WriteLines(sess.Streams.Out, lines)
			}
			return show(sess, lines)
		},
	}

	cmd.Flags().BoolVar(&noPager, "no-pager", false, "print the text without a pager")
	return cmd
}

// read returns the lines of the one topic that a query finds. Without a query, it returns the list of pages.
func read(sess *session.Session, query string) ([]string, error) {
	m, err := manual.Load(sess.Manual)
	if err != nil {
		return nil, err
	}

	layout := manual.Layout{Width: textWidth(sess.Streams), Style: sess.OutStyle(), Command: sess.Program + " docs"}
	if query == "" {
		return listPages(m, layout), nil
	}

	switch found := m.Find(query); len(found) {
	case 1:
		return m.Render(found[0], layout), nil
	case 0:
		return nil, usageError(unknownTopic(m, query), layout.Command+" lists the pages")
	default:
		return nil, usageError(ambiguousTopic(found, query, layout.Command), "run one of these commands")
	}
}

func textWidth(streams session.Streams) int {
	if streams.OutTerminal {
		if width, _ := streams.Size(); width > 0 {
			return min(width, maxWidth)
		}
	}
	return maxWidth
}

// listPages lists the pages for users, part by part.
func listPages(m *manual.Manual, layout manual.Layout) []string {
	pages := lists.Filter(m.Topics, func(t *manual.Topic) bool { return t.IsPage() && t.Part.ForUsers() })

	grid := output.NewGrid()
	for _, page := range pages {
		grid.Row("  "+page.Name, page.Title)
	}

	var lines []string
	for i, line := range grid.Lines() {
		if i == 0 || pages[i].Part != pages[i-1].Part {
			lines = append(lines, "", layout.Style.Bold(pages[i].Part.Title+":"))
		}
		lines = append(lines, line)
	}

	usage := []string{
		layout.Command + " TOPIC shows one of these pages, or searches for a term.",
		"Start with `" + layout.Command + " start`. `" + layout.Command + " index` lists tasks and terms.",
	}
	return slices.Concat(usage, lines)
}

func unknownTopic(m *manual.Manual, query string) string {
	message := fmt.Sprintf("the manual has no topic %q", query)
	if near := m.Suggest(query); near != "" {
		message += fmt.Sprintf("; did you mean %q?", near)
	}
	return message
}

func ambiguousTopic(found []*manual.Topic, query, command string) string {
	grid := output.NewGrid()
	for _, topic := range found[:min(len(found), maxChoices)] {
		grid.Row("  "+command+" "+topic.Name, "# "+topic.Title)
	}

	lines := append([]string{fmt.Sprintf("%d topics match %q:", len(found), query)}, grid.Lines()...)
	if len(found) > maxChoices {
		lines = append(lines, fmt.Sprintf("  and %d more; add a word to narrow the search", len(found)-maxChoices))
	}
	return strings.Join(lines, "\n")
}

func usageError(message, next string) error {
	return ops.WithNext(&cmdutil.UsageError{Command: "devctl docs", Err: errors.New(message)}, next)
}

// completeTopics offers the names of pages, and after a slash those of sections.
func completeTopics(sess *session.Session) cobra.CompletionFunc {
	return func(_ *cobra.Command, args []string, typed string) (offers []string, _ cobra.ShellCompDirective) {
		m, err := manual.Load(sess.Manual)
		if err != nil || len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}

		for _, topic := range m.Topics {
			offered := topic.IsPage() && (topic.Part.ForUsers() || typed != "")
			if !topic.IsPage() {
				page := topic.Name[:strings.LastIndex(topic.Name, "/")+1]
				offered = strings.HasPrefix(typed, page)
			}

			if offered && strings.HasPrefix(topic.Name, typed) {
				offers = append(offers, cobra.CompletionWithDesc(topic.Name, topic.Title))
			}
		}
		return offers, cobra.ShellCompDirectiveNoFileComp
	}
}
