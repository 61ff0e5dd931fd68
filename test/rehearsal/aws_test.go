package rehearsal

import (
	"testing"

	"devctl/test/rehearsal/awssim"
	"devctl/test/rehearsal/lab"
)

func amazon(l *lab.Lab) provider {
	return provider{
		initFlags: []string{"--from", "aws", "--region", awssim.Region, "--hosted-zone", "Z0123456789"},
		small:     "t3.small", larger: "t3.medium", scaling: scalesByMemory,
		lose: awssim.New(l).Lose, zones: 3,
	}
}

func TestAWS(t *testing.T) {
	lab.Run(t, "aws", func(l *lab.Lab) { rehearse(l, amazon(l)) })
}

func TestSmallAWS(t *testing.T) {
	lab.Run(t, "aws", func(l *lab.Lab) { rehearseSmall(l, amazon(l)) })
}
