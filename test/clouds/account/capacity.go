package account

import (
	"net/http"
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
		region := signedRegion.FindStringSubmatch(r.Header.Get("Authorization"))[1]
		for _, letter := range []string{"a", "b", "c"} {
			answer += Element("item>zoneName", region+letter)
		}
		return Element("availabilityZoneInfo", answer), true
	case "DescribeInstanceTypes":
		for key, values := range r.Form {
			if strings.HasPrefix(key, "Filter.1.Value.") { // all types of the tests have two processors
				answer += Element("item", Element("instanceType", values[0])+Element("vCpuInfo>defaultVCpus", 2))
			}
		}
		return Element("instanceTypeSet", answer), true
	case "DescribeInstances":
		return Element("reservationSet>item>instancesSet", a.instances()), true
	case "DescribeScalingActivities": // no launch fails
		return Element("DescribeScalingActivitiesResult>Activities", ""), true
	}
	return "", false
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
