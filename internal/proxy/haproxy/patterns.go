package haproxy

import (
	"context"
	"fmt"
	"slices"
	"strings"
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

func (w worker) setPatterns(ctx context.Context, file string, want []string) error {
	text, err := w.ask(ctx, "show acl "+file)
	if err != nil {
		return err
	}
	var have []string
	for line := range strings.Lines(strings.TrimSpace(text)) {
		address, pattern, _ := strings.Cut(strings.TrimSpace(line), " ")
		if !strings.HasPrefix(address, "0x") {
			return fmt.Errorf("show the patterns in %s: HAProxy answered %.100q", file, line)
		}
		have = append(have, pattern)
	}
	change := func(verb string, patterns, except []string) error {
		for _, pattern := range patterns {
			if slices.Contains(except, pattern) {
				continue
			}
			answer, err := w.ask(ctx, fmt.Sprintf("%s acl %s %s", verb, file, pattern))
			if answer = strings.TrimSpace(answer); err == nil && answer != "" {
				err = fmt.Errorf("%s a pattern in %s: HAProxy answered %.100q", verb, file, answer)
			}
			if err != nil {
				return err
			}
		}
		return nil
	}
	if err := change("add", want, have); err != nil {
		return err
	}
	return change("del", have, want)
}
