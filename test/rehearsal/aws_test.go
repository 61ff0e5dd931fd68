package rehearsal

import (
	"testing"

	"devctl/test/rehearsal/awssim"
	"devctl/test/rehearsal/lab"
)

func TestAWS(t *testing.T) {
	lab.Run(t, "aws", func(l *lab.Lab) {
		const region = awssim.Region
		rehearse(l, provider{
			spec: `  devctl:provider: aws
  devctl:aws: {region: ` + region + `, hostedZone: Z0123456789, coreos: {release: 44.20260802.3.1}}
  devctl:network: {cidr: 10.10.0.0/16, zones: [` + region + `a, ` + region + `b, ` + region + `c]}`,
			small: "t3.small", larger: "t3.medium", scaling: scalesByMemory,
			lose: awssim.New(l).Lose,
			roll: func(node string) {
				l.Devctl("up", "--timeout", "20m")
				l.Devctl("roll", node)
			},
		})
	})
}
