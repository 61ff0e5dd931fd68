package account

import (
	"net/http"
	"net/url"
	"regexp"
	"strings"

	"devctl/internal/engine/fakeprovider"
)

// signedRegion finds the region in the signature of a request to EC2.
var signedRegion = regexp.MustCompile(`/([^/]+)/ec2/`)

// capacity answers AWS's requests about zones and machines.
func (a account) capacity(r *http.Request) (answer string, found bool) {
	switch r.Form.Get("Action") {
	case "DescribeAvailabilityZones":
		for _, zone := range zones(r) {
			answer += Element("item>zoneName", zone)
		}
		return Element("availabilityZoneInfo", answer), true
	case "DescribeInstanceTypeOfferings":
		return Element("instanceTypeOfferingSet", offerings(r)), true
	case "DescribeInstanceTypes":
		for _, name := range filterValues(r.Form) { // all types of the tests have two processors
			answer += Element("item", Element("instanceType", name)+Element("vCpuInfo>defaultVCpus", 2))
		}
		return Element("instanceTypeSet", answer), true
	case "DescribeInstances":
		return Element("reservationSet>item>instancesSet", a.instances()), true
	case "DescribeScalingActivities": // no launch fails
		return Element("DescribeScalingActivitiesResult>Activities", ""), true
	}
	return "", false
}

// filterValues returns the values of the first filter in a request to EC2.
func filterValues(form url.Values) (all []string) {
	for key, values := range form {
		if strings.HasPrefix(key, "Filter.1.Value.") {
			all = append(all, values...)
		}
	}
	return all
}

func zones(r *http.Request) []string {
	region := signedRegion.FindStringSubmatch(r.Header.Get("Authorization"))[1]
	return []string{region + "a", region + "b", region + "c"}
}

// RareType is a machine type that the zone c lacks.
const RareType = "m7i.large"

var knownType = regexp.MustCompile(`\.(nano|micro|small|medium|\d*x?large)$`)

func offerings(r *http.Request) (answer string) {
	for _, name := range filterValues(r.Form) {
		for _, zone := range zones(r) {
			if knownType.MatchString(name) && (name != RareType || !strings.HasSuffix(zone, "c")) {
				answer += Element("item", Element("instanceType", name)+Element("location", zone))
			}
		}
	}
	return answer
}

// instances returns the fewest machines of each group, and two others that have their own quotas.
func (a account) instances() string {
	all := Element("item>instanceType", "inf2.xlarge") +
		Element("item", Element("instanceType", "t3.small")+Element("instanceLifecycle", "spot"))
	templates := map[string]fakeprovider.Thing{}
	for _, t := range a.world.Things() {
		if shortType(t.Type) == "LaunchTemplate" {
			templates[t.ID] = t
		}
	}
	for _, group := range a.world.Things() {
		if shortType(group.Type) != "Group" {
			continue
		}
		template := templates[group.Inputs.Get("launchTemplate").AsMap().Get("id").AsString()]
		one := Element("item", Element("instanceType", input(template, "instanceType"))+tagSet(template))
		all += strings.Repeat(one, int(group.Inputs.Get("minSize").AsNumber()))
	}
	return all
}
