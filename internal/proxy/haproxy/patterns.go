package haproxy

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// SetPatterns gives a running HAProxy other patterns for the ACLs that it has read from a file. Patterns contain no spaces. sock is
// the socket of its master process. It adds before it deletes, so a value that matches both lists always matches.
func SetPatterns(ctx context.Context, sock, file string, want []string) error {
	text, err := ask(ctx, sock, "@1 show acl "+file+";quit")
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
			answer, err := ask(ctx, sock, fmt.Sprintf("@1 %s acl %s %s;quit", verb, file, pattern))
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
