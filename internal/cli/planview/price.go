package planview

import (
	"fmt"
	"math"
	"strings"

	"devctl/internal/base/lists"
	"devctl/internal/cli/output"
	"devctl/internal/clouds/price"
)

// priceLines returns the monthly price for a terminal, with the items that change.
func (p Plan) priceLines(s output.Style) []string {
	if p.Price == nil {
		return nil
	}
	lines := []string{s.Bold("monthly price: " + priceTotal(p.Price))}
	grid := output.NewGrid()
	for _, item := range changedItems(p.Price) {
		grid.Row("  "+string(item.Name), amounts(item), difference(item))
	}
	lines = append(lines, grid.Lines()...)
	lines = append(lines, wrap("  ", priceNote(p.Price))...)
	return append(lines, "")
}

// priceMarkdown is priceLines for a comment.
func (p Plan) priceMarkdown() string {
	if p.Price == nil {
		return ""
	}
	var rows []string
	for _, item := range changedItems(p.Price) {
		rows = append(rows, fmt.Sprintf("| %s | %s | %s |", literal(string(item.Name)), amounts(item), literal(difference(item))))
	}
	table := block("| Item | Amount | Change |\n|---|---|--:|", rows, "| and %d more | | |")
	return fmt.Sprintf("\n**Monthly price: %s**\n\n%s<sub>%s</sub>\n", literal(priceTotal(p.Price)), table, literal(priceNote(p.Price)))
}

func changedItems(e *price.Estimate) []price.Line {
	return lists.Filter(e.Items, func(l price.Line) bool { return l.Before != l.After })
}

func priceTotal(e *price.Estimate) string {
	total := "unknown"
	if e.After != nil {
		total = fmt.Sprintf("$%.2f", *e.After)
	}
	switch {
	case e.Before != nil && *e.Before == 0: // a new stack
		return total
	case e.Change == nil:
		return total + " (the change is unknown)"
	case *e.Change == 0:
		return total + " (no change)"
	}
	return total + " (" + signedDollars(*e.Change) + ")"
}

func amounts(l price.Line) string { return fmt.Sprint(l.Before, " → ", l.After) }

func difference(l price.Line) string {
	if l.Each == nil {
		return "unknown"
	}
	return signedDollars(*l.Each * float64(l.After-l.Before))
}

func signedDollars(amount float64) string {
	sign := "+"
	if amount < 0 {
		sign = "-"
	}
	return fmt.Sprintf("%s$%.2f", sign, math.Abs(amount))
}

func priceNote(e *price.Estimate) string {
	var missing []string
	for _, l := range e.Items {
		if l.Each == nil {
			missing = append(missing, string(l.Name))
		}
	}
	note := "From " + e.Source
	if len(missing) > 0 {
		note += ", which has no price for " + firstFew(missing)
	}
	return note + ". Not included: " + strings.Join(e.Excluded, ", ") + "."
}
