// Package netstate reads the rules and routes that the kernel has, and finds those that are missing.
package netstate

import (
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"

	"devctl/internal/base/child"
)

// Rule is a line in a chain or a set, or an element of a set.
type Rule struct {
	// Table is "FAMILY NAME" for nft, and one word for iptables.
	Table string
	Chain string // or the set
	Text  string // empty for the chain itself
}

// Ruleset is a list of rules in the kernel's order.
type Ruleset struct {
	Rules []Rule
	// positions has the handle of each rule of nft, and the number of each rule of iptables.
	positions map[Rule]int
}

func (s *Ruleset) add(r Rule, position int) {
	if s.positions == nil {
		s.positions = map[Rule]int{}
	}
	s.Rules, s.positions[r] = append(s.Rules, r), position
}

func (s Ruleset) has(r Rule) bool {
	_, found := s.positions[r]
	return found
}

// Lacks returns those of the rules that s does not have.
func (s Ruleset) Lacks(rules []Rule) []Rule { return slices.DeleteFunc(slices.Clone(rules), s.has) }

// Tables returns the names of the tables that the rules are in.
func Tables(rules []Rule) (names []string) {
	for _, r := range rules {
		if !slices.Contains(names, r.Table) {
			names = append(names, r.Table)
		}
	}
	return names
}

func ofNft(table string) bool { return strings.Contains(table, " ") }

// listOptions make nft print handles, no counters, and priorities that every version can read again.
var listOptions = []string{"--handle", "--stateless", "--numeric-priority"}

// Read returns what the kernel has in some tables. A table that does not exist has no rules.
func Read(ctx context.Context, tables ...string) (s Ruleset, _ error) {
	for _, table := range tables {
		list := slices.Concat([]string{"nft"}, listOptions, []string{"list table " + table})
		parse := s.parseNft
		if !ofNft(table) {
			list, parse = []string{"iptables-save", "--table", table}, s.parseIptables
		}
		text, err := output(exec.CommandContext(ctx, list[0], list[1:]...), "")
		if err != nil && !strings.Contains(err.Error(), "No such file or directory") {
			return s, fmt.Errorf("list the table %s: %w", table, err)
		}
		parse(text)
	}
	return s, nil
}

// Render returns the rules that an input for nft creates, in the words in which Read returns them. It loads the input
// into an empty network namespace.
func Render(ctx context.Context, input string) ([]Rule, error) {
	cmd := exec.CommandContext(ctx, "sh", "-c", "nft -f - && exec nft "+strings.Join(listOptions, " ")+" list ruleset")
	if err := isolate(cmd); err != nil {
		return nil, err
	}
	text, err := output(cmd, input)
	if err != nil {
		return nil, fmt.Errorf("try the rules in an empty network: %w", err)
	}
	var s Ruleset
	s.parseNft(text)
	return s.Rules, nil
}

// parseNft adds the output of `nft list`.
func (s *Ruleset) parseNft(listing string) {
	var table, chain string
	inElements := false
	for line := range strings.Lines(listing) {
		depth := len(line) - len(strings.TrimLeft(line, "\t"))
		text, number, _ := strings.Cut(strings.TrimSpace(line), " # handle ")
		handle, _ := strconv.Atoi(number) // only rules need one
		words := strings.Fields(text)
		switch {
		case depth == 0 && len(words) > 2:
			table, chain = words[1]+" "+words[2], ""
		case depth == 1 && len(words) > 2 && words[2] == "{":
			chain = words[1]
			s.add(Rule{table, chain, ""}, 0)
		case depth < 2 || text == "":
		case inElements || strings.HasPrefix(text, "elements = {"):
			inElements = !strings.HasSuffix(text, "}")
			for element := range strings.SplitSeq(strings.Trim(strings.TrimPrefix(text, "elements ="), "{}, "), ", ") {
				s.add(Rule{table, chain, element}, 0)
			}
		default:
			s.add(Rule{table, chain, text}, handle)
		}
	}
}

// parseIptables adds the output of iptables-save.
func (s *Ruleset) parseIptables(listing string) {
	var table string
	count := map[string]int{}
	for line := range strings.Lines(listing) {
		first, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		switch {
		case strings.HasPrefix(first, "*"):
			table = first[1:]
			clear(count)
		case strings.HasPrefix(first, ":"):
			s.add(Rule{table, first[1:], ""}, 0)
		case first == "-A":
			chain, text, _ := strings.Cut(rest, " ")
			count[chain]++
			s.add(Rule{table, chain, text}, count[chain])
		}
	}
}

// output runs a program with an input, and returns what it prints.
func output(cmd *exec.Cmd, input string) (string, error) {
	cmd.Stdin = strings.NewReader(input)
	cmd.Env = append(cmd.Environ(), "LC_ALL=C")
	return child.OutputOf(cmd)
}
