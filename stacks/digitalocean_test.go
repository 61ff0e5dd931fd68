package stacks

import (
	"os"
	"strings"
	"testing"
)

func digitalOceanExample(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile("Pulumi.digitalocean.yaml")
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// TestDigitalOceanExample checks that the example is valid, and that its only zone is the region, because DigitalOcean
// has no zones.
func TestDigitalOceanExample(t *testing.T) {
	t.Parallel()
	spec, err := Parse("Pulumi.digitalocean.yaml", []byte(digitalOceanExample(t)), "digitalocean")
	if err != nil {
		t.Fatal(err)
	}
	for _, node := range spec.Identities() {
		if node.Zone != "fra1" || node.Address != "" {
			t.Errorf("%s is in zone %q with address %q, want zone fra1 and an address that DigitalOcean gives", node.Name, node.Zone, node.Address)
		}
	}
}

// TestRegionWithoutSpaces checks that a region is refused if machines could not download anything there.
func TestRegionWithoutSpaces(t *testing.T) {
	t.Parallel()
	text := strings.Replace(digitalOceanExample(t), "fra1", "nyc1", 1)
	_, err := Parse("Pulumi.digitalocean.yaml", []byte(text), "digitalocean")
	if err == nil || !strings.Contains(err.Error(), `devctl:digitalocean.region: is "nyc1", must be a region with Spaces`) {
		t.Errorf("error %v for a region without Spaces", err)
	}
}

func TestDigitalOceanNetwork(t *testing.T) {
	t.Parallel()
	for cidr, want := range map[string]string{
		"10.60.0.0/20":   "",
		"172.31.0.0/16":  "",
		"192.168.7.0/24": "",
		"198.18.0.0/24":  "must be in 10.0.0.0/8, 172.16.0.0/12 or 192.168.0.0/16 on DigitalOcean",
		"172.32.0.0/16":  "must be in 10.0.0.0/8, 172.16.0.0/12 or 192.168.0.0/16 on DigitalOcean",
		"10.245.4.0/24":  "must be outside 10.245.0.0/16, which DigitalOcean reserves",
		"10.246.0.0/16":  "must be outside 10.246.0.0/24, which DigitalOcean reserves",
	} {
		text := strings.Replace(digitalOceanExample(t), "10.60.0.0/20", cidr, 1)
		_, err := Parse("Pulumi.digitalocean.yaml", []byte(text), "digitalocean")
		switch {
		case want == "" && err != nil:
			t.Errorf("%s: %v", cidr, err)
		case want != "" && (err == nil || !strings.Contains(err.Error(), want)):
			t.Errorf("%s: error %v, want one with %q", cidr, err, want)
		}
	}
}

func TestDigitalOceanHostedZone(t *testing.T) {
	t.Parallel()
	for zone, valid := range map[string]bool{"example.com": true, "do.example.com": true, "ample.com": false, "Z0123456789": false} {
		text := strings.Replace(digitalOceanExample(t), "# hostedZone: example.com", "hostedZone: "+zone, 1)
		if _, err := Parse("Pulumi.digitalocean.yaml", []byte(text), "digitalocean"); (err == nil) != valid {
			t.Errorf("%s: error %v, want valid: %v", zone, err, valid)
		}
	}
}
