package clouds

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/test/size"
)

func (s setting) withEgress(t *testing.T) setting {
	return s.edit(t, "config:\n", "config:\n  devctl:egress: {587: [0.0.0.0/0], 8125-8126/udp: [198.51.100.7/32, 198.51.100.10/32]}\n")
}

// TestAWSEgress adds egress to a stack, and removes it. No machine and no disk may change.
func TestAWSEgress(t *testing.T) {
	size.Long(t, "it runs the engine many times")
	t.Parallel()
	s := newStack(t, "aws", map[string]string{awsImage: ami}, amazon)
	without := shipped(t, "aws").withDisks(t).edit(t, "# hostedZone", "hostedZone")
	with := without.withEgress(t)
	changes := func(op string) []string {
		data := []string{"data-1", "data-2", "data-3"}
		ports := append(each("%-to-0.0.0.0/0", "tcp-53", "udp-53", "tcp-587"), each("udp-8125-8126-to-198.51.100.%/32", "7", "10")...)
		return slices.Concat(each(op+" Eip %", data...), each(op+" EipAssociation %", data...), []string{"update VpcEndpoint s3: policy"},
			each(op+" SecurityGroupRule worker-%", ports...), each(op+" SecurityGroupRule data-%", append(ports, "tcp-443-to-0.0.0.0/0")...))
	}
	s.ups(without)
	s.plans("egress", with, changes("create")...)
	s.losesAnswers(with, []string{"Eip data-2", "SecurityGroupRule data-udp-8125-8126-to-198.51.100.7/32"})
	s.does("up without egress", up, without, changes("delete")...)
}

func TestDigitalOceanEgress(t *testing.T) {
	size.Long(t, "it runs the engine twice")
	t.Parallel()
	s := newStack(t, "digitalocean", nil, digitalOcean)
	v := shipped(t, "digitalocean").withDisks(t)
	rules := func() (out []string) {
		for _, thing := range s.world.Things() {
			if shortType(thing.Type) != "Firewall" {
				continue
			}
			for _, rule := range thing.Inputs.Get("outboundRules").AsArray().All {
				words := []string{thing.Name, rule.AsMap().Get("protocol").AsString(), rule.AsMap().Get("portRange").AsString()}
				for _, to := range rule.AsMap().Get("destinationAddresses").AsArray().All {
					words = append(words, to.AsString())
				}
				out = append(out, strings.Join(words, " "))
			}
		}
		slices.Sort(out)
		return out
	}
	s.ups(v)
	want := slices.Concat(rules(), each("% tcp 587 0.0.0.0/0", "data", "worker"), each("% udp 8125-8126 198.51.100.10/32 198.51.100.7/32", "data", "worker"))
	slices.Sort(want)
	s.does("up with egress", up, v.withEgress(t), each("update Firewall %: outboundRules[]", "data", "worker")...)
	if diff := cmp.Diff(want, rules()); diff != "" {
		t.Errorf("outgoing rules (-want +got):\n%s", diff)
	}
}

// TestLogShippingFirewall checks that only the main nodes connect to a receiver of logs, and that no machine changes.
// The other nodes already reach the controllers, also without internet.
func TestLogShippingFirewall(t *testing.T) {
	size.Long(t, "it runs the engine several times")
	t.Parallel()
	withLogs := func(t *testing.T, v setting, url string) setting {
		return v.edit(t, "config:\n", "config:\n  devctl:logs: {url: '"+url+"/v1/logs'}\n")
	}
	const secret = "create Password logs-headers"

	t.Run("aws", func(t *testing.T) {
		t.Parallel()
		s := newStack(t, "aws", map[string]string{awsImage: ami}, amazon)
		v := shipped(t, "aws")
		s.ups(v)
		s.plans("HTTPS", withLogs(t, v, "https://otlp.example.com"), secret)
		s.plans("a service", withLogs(t, v, "http://victorialogs:9428"), secret)
		s.plans("another port", withLogs(t, v, "https://otlp.example.com:4318"), secret, "create SecurityGroupRule main-tcp-4318-to-0.0.0.0/0")
	})
	t.Run("digitalocean", func(t *testing.T) {
		t.Parallel()
		s := newStack(t, "digitalocean", nil, digitalOcean)
		v := shipped(t, "digitalocean")
		s.ups(v)
		s.plans("HTTPS", withLogs(t, v, "https://otlp.example.com"), secret)
		s.plans("another port", withLogs(t, v, "https://otlp.example.com:4318"), secret, "update Firewall main: outboundRules[]")
	})
}
