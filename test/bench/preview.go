package main

import (
	"fmt"
	"os"
	"time"
)

const (
	previewTurns = 7
	maxPreview   = 1.1
)

// previews measures `preview --offline` of new stacks on AWS, with stand-ins.
func (b *bench) previews() (section, error) {
	s := section{
		title: "`devctl preview --offline`",
		text: fmt.Sprintf("Previews of new stacks on AWS, compared with the bare engine on the same program and the same stand-ins for the providers.\n"+
			"The bare engine is Pulumi's Automation API without devctl. %d turns.", previewTurns),
		head: []string{"what", "devctl", "bare engine", "ratio", "bound", ""},
	}
	spec, err := os.ReadFile("stacks/Pulumi.aws.yaml")
	if err != nil {
		return s, err
	}
	const stack = "aws1"
	if err := os.WriteFile(b.specFile(stack), spec, 0o644); err != nil {
		return s, err
	}

	progress("preview of a new stack")
	ours := func() error {
		_, err := b.devctl("preview", "--offline", "--stack", stack)
		return err
	}
	bare := func() error { return b.barePreview(stack) }
	took, err := turns(previewTurns, timed(ours), timed(bare))
	if err != nil {
		return s, err
	}
	s.rows = [][]string{append([]string{"one stack"}, compared(took[0], took[1], maxPreview)...)}
	return s, nil
}

// compared returns the cells with the times of a and b, and whether their ratio is within the bound.
func compared(a, b []time.Duration, limit float64) []string {
	each := ratios(a, b)
	return append([]string{seconds(median(a)), seconds(median(b)), spread(each)}, atMost(median(each), limit)...)
}
