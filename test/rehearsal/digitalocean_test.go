package rehearsal

import (
	"testing"

	"devctl/test/clouds/account"
	"devctl/test/rehearsal/dosim"
	"devctl/test/rehearsal/lab"
)

// digitalOcean signs the user in. settings are more keys for devctl:digitalocean.
func digitalOcean(l *lab.Lab, cloud *dosim.Cloud, settings string) provider {
	// These are the guide's scopes, except those that only the provider needs.
	user := cloud.Token("droplet:create", "droplet:read", "droplet:update", "droplet:delete", "tag:read", "tag:delete",
		"account:read", "sizes:read", "ssh_key:read", "ssh_key:create",
		"block_storage:read", "domain:read", "firewall:read", "image:read", "project:read", "reserved_ip:read", "spaces_key:read", "vpc:read")
	return provider{
		spec: `  devctl:provider: digitalocean
  devctl:digitalocean: {region: ` + dosim.Region + `, coreos: {url: "https://images.test/coreos.qcow2.gz"}, ` + settings + `}
  devctl:network: {cidr: 10.20.0.0/20}`,
		small: "s-1vcpu-2gb", larger: "s-2vcpu-4gb",
		secrets: "DIGITALOCEAN_TOKEN=" + user + "\ndigitalocean-token=" + cloud.Token("reserved_ip:update") + "\n",
		lose:    cloud.Lose,
	}
}

// TestDigitalOcean has the default: the controllers have no token, and the workers are a pool of a fixed size.
// The rehearsals do not run in parallel, because each needs the whole machine.
func TestDigitalOcean(t *testing.T) {
	lab.Run(t, "digitalocean", func(l *lab.Lab) {
		p := digitalOcean(l, dosim.New(l), "hostedZone: "+account.Zone)
		p.needsUp = true
		p.skip = []string{"adopt", "autoscale", "leave"}
		p.share = []string{"firewall", "development", "verify", "operator", "app", "roll-data", "lose-three", "backup", "etcd", "destroy"}
		rehearse(l, p)
	})
}

// TestManagedDroplets gives the controllers a token, so that they replace and add machines.
func TestManagedDroplets(t *testing.T) {
	lab.Run(t, "digitalocean", func(l *lab.Lab) {
		cloud := dosim.New(l)
		p := digitalOcean(l, cloud, "manageDroplets: true, hostedZone: "+account.Zone)
		p.scaling = scalesByMemory
		token := cloud.Token("droplet:create", "droplet:read", "droplet:delete", "vpc:read", "ssh_key:read")
		p.secrets += "digitalocean-controller-token=" + token + "\n"
		p.skip = []string{"leave"}
		rehearse(l, p)
	})
}

func TestSmallDigitalOcean(t *testing.T) {
	lab.Run(t, "digitalocean", func(l *lab.Lab) {
		p := digitalOcean(l, dosim.New(l), "")
		p.initFlags = []string{"--from", "digitalocean", "--region", dosim.Region, "--hosted-zone", account.Zone}
		p.needsUp, p.zones = true, 1
		rehearseSmall(l, p)
	})
}
