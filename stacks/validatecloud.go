package stacks

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"devctl/api"
	"devctl/internal/base/arch"
	"devctl/internal/base/lists"
)

// validateProvider checks the values that depend on the provider.
func (l *loader) validateProvider() {
	if !l.sound("devctl:provider") {
		return
	}
	l.validateKeysOfProvider()
	l.validateArchitecture()
	switch l.spec.Provider {
	case ProviderLocal:
		l.validateLocal()
	case ProviderServers:
		l.validateServers()
		l.validateBackupStore()
	case ProviderAWS:
		l.validateCloud()
		l.validateAWS()
	case ProviderDigitalOcean:
		l.validateCloud()
		l.validateDigitalOcean()
	}
}

// validateKeysOfProvider reports keys that the provider does not use, and missing keys that it requires. If a mapping
// has a problem, it does not report the keys inside.
func (l *loader) validateKeysOfProvider() {
	for _, k := range keys() {
		in, _ := parent(k.path)
		given, around := l.spec.source.has(k.path), in == "" || l.spec.source.has(in)
		switch mine := k.provider == l.spec.Provider; {
		case k.provider == "":
		case given && !mine && (in == "" || l.keys[in].provider == ""):
			l.refuse(k.path, "is given, must be left out with provider %s: it is for provider %s only",
				l.spec.Provider, k.provider)
		case mine && k.required && !given && around:
			l.missing(k.path, k.want)
		}
	}
}

func (l *loader) missing(path, want string) {
	l.unsound[path] = true
	l.refuse(path, "is missing, must be %s", want)
}

func (l *loader) validateLocal() {
	if l.spec.Backups.Bucket != "" {
		l.invalid("devctl:backups.bucket", "given", "must be left out with provider local: it is for clouds only")
	}
	for _, group := range l.machineTypes() {
		if group.machineType != "" {
			l.invalid(group.path, strconv.Quote(group.machineType),
				"must be left out on the local provider, whose nodes are containers that share this machine")
		}
	}
	if worker := l.spec.Nodes.Worker; worker.Max > maxLocalWorkers && l.sound("devctl:nodes.worker.max", "devctl:nodes.worker.min") {
		l.invalid("devctl:nodes.worker.max", worker.Max, "must be at most %d on the local provider, the limit of its address plan", maxLocalWorkers)
	}
	if disk := l.spec.Nodes.Data.Disk; disk > 0 {
		l.invalid("devctl:nodes.data.disk", disk, "must be left out on the local provider, whose workers keep the volumes")
	}
	if cidrs := l.spec.Endpoint.ClientCIDRs; len(cidrs) > 0 {
		l.invalid("devctl:endpoint.clientCidrs", strings.Join(cidrs, ", "),
			"must be left out on the local provider, whose endpoint only this machine reaches")
	}
}

type machineTypeOf struct{ path, machineType string }

func (l *loader) machineTypes() []machineTypeOf {
	return lists.Map(api.Roles(), func(role api.Role) machineTypeOf {
		return machineTypeOf{"devctl:nodes." + string(role) + ".machineType", l.spec.machineType(role)}
	})
}

func (l *loader) validateCloud() {
	if l.spec.source.has(backupsKeep) {
		l.invalid(backupsKeep, "given", "must be left out with provider %s: the bucket's rule deletes old backups", l.spec.Provider)
	}
	_, own := l.spec.Bucket()
	if bucket := l.spec.Backups.Bucket; bucket == own {
		l.invalid("devctl:backups.bucket", strconv.Quote(bucket), "must be another bucket than the stack's own, which is removed with the stack")
	}
	for _, path := range []string{"devctl:page", "devctl:mrRedis"} {
		if l.spec.source.has(path) && l.spec.Nodes.Data.Disk == 0 && l.sound(path, "devctl:nodes.data.disk") {
			l.invalid(path, "given", "must be left out without devctl:nodes.data.disk: on clouds, Redis servers need disks")
		}
	}
	if len(l.spec.AdminCIDRs) == 0 && l.sound("devctl:adminCidrs") {
		l.missing("devctl:adminCidrs", "a list of at least one IPv4 range on a cloud: devctl must reach the controllers from there")
	}
}

// AWS machine types with Arm processors have a g after the generation. The only exception is the first type, a1.
var (
	awsMachine = regexp.MustCompile(`^[a-z][a-z0-9-]*\.[a-z0-9-]+$`)
	awsArm     = regexp.MustCompile(`^([a-z]+[0-9]+g[a-z]*|a1)\.`)
)

// awsXen matches the machine types of AWS from before Nitro. Their disks are not NVMe devices, and so have no ID.
var awsXen = regexp.MustCompile(`^(t[12]|m[1-4]|c[134]|r[34]|x1e?|i[23]|d2|h1|g3s?|p[23]|f1)\.`)

// UnfitMachines returns the machine types that cannot find the disks that the spec gives them. Parse accepts them,
// because a stack must stay reachable.
func (s *Spec) UnfitMachines() (problems []Problem) {
	check := func(role, machineType, disk string) {
		if awsXen.MatchString(machineType) {
			message := machineType + " machines cannot find their " + disk + ": choose a newer type, such as t3.medium"
			problems = append(problems, s.source.problem("devctl:nodes."+role+".machineType", "", message))
		}
	}
	if s.HasEtcdDisk() {
		check("main", s.Nodes.Main.MachineType, "disk for etcd")
	}
	if s.Nodes.Data.Disk > 0 {
		check("data", s.Nodes.Data.MachineType, "disks for volumes")
	}
	return problems
}

// awsElsewhere matches regions of separate AWS partitions, which have their own accounts, endpoints and ARNs.
var awsElsewhere = regexp.MustCompile(`^(cn|us-gov|us-iso[a-z]*|eu-isoe|eusc)-`)

func (l *loader) validateAWS() {
	if region := l.spec.AWS.Region; awsElsewhere.MatchString(region) && l.sound("devctl:aws.region") {
		l.invalid("devctl:aws.region", strconv.Quote(region), "must be a region of AWS's public cloud, for example eu-central-1: "+
			"devctl supports no other AWS partition")
	}
	l.validateAWSMachines()

	if l.sound("devctl:network.cidr") && l.spec.plan().Bits() > maxPrefix-zoneBits {
		l.unsound["devctl:network.cidr"] = true
		l.invalid("devctl:network.cidr", strconv.Quote(l.spec.Network.CIDR), "must be /%d or larger on AWS, where each zone gets an eighth of it",
			maxPrefix-zoneBits)
	}

	if !l.sound("devctl:network.zones", "devctl:aws.region") || l.spec.AWS.Region == "" {
		return
	}
	zones, region := l.spec.Network.Zones, l.spec.AWS.Region
	for i, zone := range zones {
		letter, found := strings.CutPrefix(zone, region)
		if !found || len(letter) != 1 || letter < "a" || letter > "z" {
			l.invalid(fmt.Sprintf("devctl:network.zones[%d]", i), strconv.Quote(zone), "must be an availability zone of %s, for example %sa", region, region)
		}
	}
	if len(zones) > 1<<zoneBits {
		l.invalid("devctl:network.zones", fmt.Sprintf("a list of %d", len(zones)), "must have at most %d zones", 1<<zoneBits)
	}
}

func (l *loader) validateAWSMachines() {
	wanted := l.spec.NodeArchitecture()
	example := AWSFamily(wanted) + ".small"
	for _, group := range l.machineTypes() {
		has := arch.AMD64
		if awsArm.MatchString(group.machineType) {
			has = arch.ARM64
		}

		switch quoted := strconv.Quote(group.machineType); {
		case !l.sound(group.path):
		case !awsMachine.MatchString(group.machineType):
			l.invalid(group.path, quoted, "must be a machine type of AWS, for example %s", example)
		case has != wanted && l.sound(ArchitectureKey):
			l.invalid(group.path, quoted, "must be one for %s, for example %s, unless a new stack gets `%s: %s`",
				wanted, example, ArchitectureKey, has)
		}
	}
}

func (l *loader) validateDigitalOcean() {
	for _, group := range l.machineTypes() {
		if l.sound(group.path) && !strings.Contains(group.machineType, "-") {
			l.invalid(group.path, strconv.Quote(group.machineType), "must be a droplet size, for example s-1vcpu-2gb")
		}
	}
	if len(l.spec.SSHKeys) == 0 && l.sound("devctl:sshKeys") {
		l.missing("devctl:sshKeys", "a list of at least one SSH public key: DigitalOcean requires one for machines from a custom image")
	}
	region := l.spec.DigitalOcean.Region
	if slices.Contains(spaceless, region) && l.sound("devctl:digitalocean.region") {
		l.invalid("devctl:digitalocean.region", strconv.Quote(region), "must be a region with Spaces, for example fra1: machines download their files from there")
	}
	if l.sound("devctl:network.zones", "devctl:digitalocean.region") && region != "" && !slices.Equal(l.spec.Network.Zones, []string{region}) {
		l.invalid("devctl:network.zones", "["+strings.Join(l.spec.Network.Zones, ", ")+"]",
			"must be [%s] or left out: DigitalOcean has no zones", region)
	}
	const hosted = "devctl:digitalocean.hostedZone"
	if zone := l.spec.DigitalOcean.HostedZone; zone != "" && l.sound(hosted, "devctl:domain") && !InZone(l.spec.Domain, zone) {
		l.invalid(hosted, strconv.Quote(zone), "must be devctl:domain (%s) or a domain above it", l.spec.Domain)
	}
	l.validateVPC()
	const coreos = "devctl:digitalocean.coreos"
	if image := l.spec.DigitalOcean.CoreOS; l.spec.source.has(coreos) && l.sound(coreos+".url", coreos+".imageId") && (image.URL == "") == (image.ImageID == "") {
		l.invalid(coreos, "a mapping", "must have either the key url or the key imageId")
	}
}

// spaceless are the regions of DigitalOcean without Spaces. Its table of March 2026 marks nyc1, nyc2 and ric1 as such, and no longer
// lists ams2 and sfo1: https://docs.digitalocean.com/products/spaces/details/availability/
var spaceless = []string{"ams2", "nyc1", "nyc2", "ric1", "sfo1"}

var (
	// private are the ranges of RFC 1918. A VPC of DigitalOcean must be in one of them.
	private = []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8"), netip.MustParsePrefix("172.16.0.0/12"), netip.MustParsePrefix("192.168.0.0/16")}
	// taken are the ranges that DigitalOcean reserves.
	taken = []netip.Prefix{
		netip.MustParsePrefix("10.229.0.0/16"), netip.MustParsePrefix("10.244.0.0/16"),
		netip.MustParsePrefix("10.245.0.0/16"), netip.MustParsePrefix("10.246.0.0/24"),
	}
)

func (l *loader) validateVPC() {
	const cidr = "devctl:network.cidr"
	if !l.sound(cidr) {
		return
	}
	network := netip.MustParsePrefix(l.spec.Network.CIDR)
	inside := func(p netip.Prefix) bool { return within(network, p) }
	if !slices.ContainsFunc(private, inside) {
		l.invalid(cidr, strconv.Quote(l.spec.Network.CIDR), "must be in 10.0.0.0/8, 172.16.0.0/12 or 192.168.0.0/16 on DigitalOcean")
		return
	}
	if i := slices.IndexFunc(taken, network.Overlaps); i >= 0 {
		l.invalid(cidr, strconv.Quote(l.spec.Network.CIDR), "must be outside %s, which DigitalOcean reserves", taken[i])
	}
}
