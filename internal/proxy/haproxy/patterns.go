package haproxy

import (
	"context"
	"fmt"
	"strings"

	"devctl/internal/base/lists"
)

// SetPatterns gives all processes of HAProxy other patterns for the ACLs from a file. Patterns contain no spaces. sock is
// the socket of the master process. It adds before it deletes, so a value that matches both lists always matches.
func SetPatterns(ctx context.Context, sock, file string, want []string) error {
	all, err := allWorkers(ctx, sock)
	if err != nil {
		return fmt.Errorf("set the patterns in %s: %w", file, err)
	}
	for _, w := range all {
		if err := w.setPatterns(ctx, file, want); err != nil && !w.old { // an old one may have ended, or lack the file
			return err
		}
	}
	return nil
}

// list returns the lines of the ACLs or maps from a file. kind is "acl" or "map".
func (w worker) list(ctx context.Context, kind, file string) (lines []string, _ error) {
	text, err := w.ask(ctx, "show "+kind+" "+file)
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(strings.TrimSpace(text)) {
		address, content, _ := strings.Cut(strings.TrimSpace(line), " ")
		if !strings.HasPrefix(address, "0x") {
			return nil, fmt.Errorf("show the patterns in %s: HAProxy answered %.100q", file, line)
		}
		lines = append(lines, content)
	}
	return lines, nil
}

func (w worker) setPatterns(ctx context.Context, file string, want []string) error {
	have, err := w.list(ctx, "acl", file)
	if err != nil {
		return err
	}
	if err := w.changePatterns(ctx, "add", file, lists.Without(want, have)); err != nil {
		return err
	}
	return w.changePatterns(ctx, "del", file, lists.Without(have, want))
}

// changePatterns adds or deletes patterns. verb is "add" or "del".
func (w worker) changePatterns(ctx context.Context, verb, file string, patterns []string) error {
	for _, pattern := range patterns {
		if err := w.change(ctx, fmt.Sprintf("%s acl %s %s", verb, file, pattern)); err != nil {
			return fmt.Errorf("%s a pattern in %s: %w", verb, file, err)
		}
	}
	return nil
}
