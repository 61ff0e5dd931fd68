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

// preview measures `preview` of a local stack without changes.
func (b *bench) preview() (section, error) {
	s := section{
		title: "`devctl preview` with nothing changed",
		text: fmt.Sprintf("Previews of the running local stack, compared with the bare engine on the same program, state and provider. Both compare the state\n"+
			"with Docker. devctl also asks the controllers, and checks the spec and the machine. Each run is a separate process. %d turns.", previewTurns),
		head: previewHead,
	}
	if err := b.stand(); err != nil {
		return s, err
	}
	row, err := b.previewRow("nothing changed", stackName, "--detailed-exitcode") // fails if there are changes
	s.rows = [][]string{row}
	return s, err
}

// previews measures `preview --offline` of new stacks on AWS, with stand-ins.
func (b *bench) previews() (section, error) {
	s := section{
		title: "`devctl preview --offline`",
		text: fmt.Sprintf("Previews of new stacks on AWS, compared with the bare engine on the same program and the same stand-ins for the providers.\n"+
			"The bare engine is Pulumi's Automation API without devctl. %d turns.", previewTurns),
		head: previewHead,
	}
	spec, err := os.ReadFile("stacks/Pulumi.aws.yaml")
	if err != nil {
		return s, err
	}
	const stack = "aws1"
	if err := os.WriteFile(b.specFile(stack), spec, 0o644); err != nil {
		return s, err
	}
	row, err := b.previewRow("one stack", stack, "--offline", "--stack", stack)
	s.rows = [][]string{row}
	return s, err
}

var previewHead = []string{"what", "devctl", "bare engine", "ratio", "bound", ""}

// previewRow measures `devctl preview` with these flags, and the bare engine on the stack.
func (b *bench) previewRow(what, stack string, flags ...string) ([]string, error) {
	progress("preview, %s", what)
	ours := func() error {
		_, err := b.devctl(append([]string{"preview"}, flags...)...)
		return err
	}
	bare := func() error { return b.barePreview(stack) }
	took, err := turns(previewTurns, timed(ours), timed(bare))
	if err != nil {
		return nil, err
	}
	return append([]string{what}, compared(took[0], took[1], maxPreview)...), nil
}

// compared returns the cells with the times of a and b, and whether their ratio is within the bound.
func compared(a, b []time.Duration, limit float64) []string {
	each := ratios(a, b)
	return append([]string{seconds(median(a)), seconds(median(b)), spread(each)}, atMost(median(each), limit)...)
}
