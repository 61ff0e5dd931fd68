// Package price calculates what a stack costs in a month, before and after an update.
package price

import (
	"math"
	"slices"

	"devctl/internal/base/lists"
)

// Hours is the length of a month.
const Hours = 730

// Item is something that a cloud charges for, by its name in previews: a machine type, or one GiB of disk.
type Item string

// Usage is how much of each item a stack has.
type Usage map[Item]int

// List has the prices of one region.
type List struct {
	Monthly  map[Item]float64 // US dollars
	Source   string
	Excluded []string // what the cloud charges for too
}

// Estimate is a stack's price for a month. A sum is nil if it needs a price that is unknown.
type Estimate struct {
	Currency string   `json:"currency"`
	Before   *float64 `json:"before"`
	After    *float64 `json:"after"`
	Change   *float64 `json:"change"`
	Items    []Line   `json:"items"`
	Source   string   `json:"source"`
	Excluded []string `json:"excluded"`
}

// Line has the amounts of one item.
type Line struct {
	Name   Item     `json:"name"`
	Before int      `json:"before"`
	After  int      `json:"after"`
	Each   *float64 `json:"each"` // nil if the price is unknown
}

// Items returns what occurs before or after an update, sorted.
func Items(before, after Usage) []Item {
	return slices.DeleteFunc(lists.Keys(before, after), func(item Item) bool { return before[item] == 0 && after[item] == 0 })
}

// Estimate returns the price before and after an update.
func (l List) Estimate(before, after Usage) *Estimate {
	e := &Estimate{Currency: "USD", Items: []Line{}, Source: l.Source, Excluded: l.Excluded}
	for _, item := range Items(before, after) {
		line := Line{Name: item, Before: before[item], After: after[item]}
		if each, known := l.Monthly[item]; known {
			line.Each = new(math.Round(each*1e6) / 1e6)
		}
		e.Items = append(e.Items, line)
	}
	e.Before = e.sum(func(l Line) int { return l.Before })
	e.After = e.sum(func(l Line) int { return l.After })
	e.Change = e.sum(func(l Line) int { return l.After - l.Before })
	return e
}

// sum adds up an amount of each item, rounded to cents.
func (e *Estimate) sum(amount func(Line) int) *float64 {
	total := 0.0
	for _, l := range e.Items {
		switch {
		case amount(l) == 0:
		case l.Each == nil:
			return nil
		default:
			total += *l.Each * float64(amount(l))
		}
	}
	return new(math.Round(total*100) / 100)
}
