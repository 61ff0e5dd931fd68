package awssim

import (
	"errors"
	"fmt"
	"html"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/pulumi/pulumi/sdk/v3/go/property"

	"devctl/test/clouds/account"
	"devctl/test/rehearsal/machine"
)

// refusal is an error of the API.
type refusal struct {
	status        int
	code, message string
}

func (r refusal) Error() string { return r.code + ": " + r.message }

func invalid(code, format string, args ...any) error {
	return refusal{http.StatusBadRequest, code, fmt.Sprintf(format, args...)}
}

var element = account.Element

// serveAPI serves EC2, Auto Scaling, IAM and STS.
func (c *Cloud) serveAPI(w http.ResponseWriter, r *http.Request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	service, _, _ := strings.Cut(r.Host, ".")
	name := r.FormValue("Action")
	var result string
	var err error
	switch action := service + ":" + name; action {
	case "sts:GetCallerIdentity":
		result, err = element("Account", accountID), c.authorize(r)
	case "ec2:AssociateAddress":
		err = c.associateAddress(r, action)
	case "ec2:AttachVolume":
		err = c.attachVolume(r, action)
	case "autoscaling:DescribeAutoScalingGroups":
		result, err = c.describeGroups(r), c.authorize(r, access{action: action, arn: "*"})
	case "autoscaling:SetDesiredCapacity":
		err = c.setCapacity(r, action)
	case "autoscaling:TerminateInstanceInAutoScalingGroup", "autoscaling:SetInstanceHealth":
		err = c.endInstance(r, action)
	default:
		if err = c.authorize(r, access{action: action, arn: "*"}); err == nil {
			account.New(c.lab.World).ServeHTTP(w, r)
			return
		}
	}
	if err == nil {
		_, _ = fmt.Fprint(w, element(name+"Response>"+name+"Result", result))
		return
	}
	refused, path := refusal{http.StatusInternalServerError, "InternalError", err.Error()}, "ErrorResponse>Error"
	errors.As(err, &refused)
	if service == "ec2" {
		path = "Response>Errors>Error"
	}
	http.Error(w, element(path, element("Code", refused.code)+element("Message", html.EscapeString(refused.message))), refused.status)
}

func (c *Cloud) associateAddress(r *http.Request, action string) error {
	address := c.resources().get(r.FormValue("AllocationId"))
	i := c.find(func(i *instance) bool { return i.nic.id == r.FormValue("NetworkInterfaceId") })
	if address.id == "" || i == nil {
		return invalid("InvalidParameterValue", "unknown address or interface")
	}
	err := c.authorize(r, tagged(action, "elastic-ip/"+address.id, address.tags()), tagged(action, "network-interface/"+i.nic.id, i.nic.tags))
	if err != nil {
		return err
	}
	c.associate(address.id, i.nic.id)
	return c.wire()
}

func (c *Cloud) attachVolume(r *http.Request, action string) error {
	volume, i := c.resources().get(r.FormValue("VolumeId")), c.instance(r.FormValue("InstanceId"))
	if volume.id == "" || i == nil {
		return invalid("InvalidParameterValue", "unknown volume or instance")
	}
	switch err := c.authorize(r, tagged(action, "volume/"+volume.id, volume.tags()), tagged(action, "instance/"+i.id, i.tags)); {
	case err != nil:
		return err
	case i.state != inService:
		return invalid("IncorrectState", "%s is not running", i.id)
	case volume.text("availabilityZone") != i.nic.subnet.text("availabilityZone"):
		return invalid("InvalidVolume.ZoneMismatch", "%s is in another zone", volume.id)
	case c.find(func(i *instance) bool { return i.volume == volume.id }) != nil:
		return invalid("VolumeInUse", "%s is already attached", volume.id)
	}
	i.volume = volume.id
	return i.machine.Attach(c.disks[volume.id], "/dev/disk/by-id/nvme-Amazon_Elastic_Block_Store_"+strings.Replace(volume.id, "-", "", 1))
}

func (c *Cloud) describeGroups(r *http.Request) string {
	wanted := r.FormValue("AutoScalingGroupNames.member.1")
	key, value := strings.TrimPrefix(r.FormValue("Filters.member.1.Name"), "tag:"), r.FormValue("Filters.member.1.Values.member.1")
	var groups string
	for _, name := range slices.Sorted(maps.Keys(c.groups)) {
		g := c.groups[name]
		if wanted != "" && wanted != name || g.tags()[key] != value {
			continue
		}
		var tags, instances string
		for key, value := range g.tags() {
			tags += element("member", element("Key", key)+element("Value", value))
		}
		for _, i := range c.members(g) {
			instances += element("member", element("InstanceId", i.id)+element("LifecycleState", i.state)+i.template.describe())
		}
		groups += element("member", element("AutoScalingGroupName", name)+element("DesiredCapacity", g.desired)+g.template().describe()+
			element("MinSize", g.number("minSize"))+element("MaxSize", g.number("maxSize"))+element("Tags", tags)+element("Instances", instances))
	}
	return element("AutoScalingGroups", groups)
}

func (t templateVersion) describe() string {
	return element("LaunchTemplate", element("LaunchTemplateId", t.id)+element("Version", t.version))
}

func (c *Cloud) setCapacity(r *http.Request, action string) error {
	g := c.groups[r.FormValue("AutoScalingGroupName")]
	size, err := strconv.Atoi(r.FormValue("DesiredCapacity"))
	if g == nil || err != nil {
		return invalid("ValidationError", "unknown group or size")
	}
	return c.changeGroup(r, action, g, size)
}

func (c *Cloud) endInstance(r *http.Request, action string) error {
	i := c.instance(r.FormValue("InstanceId"))
	if i == nil {
		return invalid("ValidationError", "unknown instance")
	}
	size := i.group.desired
	if r.FormValue("ShouldDecrementDesiredCapacity") == "true" {
		size--
	}
	err := c.changeGroup(r, action, i.group, size)
	if err == nil {
		i.terminate((*machine.Machine).Shutdown)
	}
	return err
}

// changeGroup authorizes a call on a group, and sets the size that results from it.
func (c *Cloud) changeGroup(r *http.Request, action string, g *group, size int) error {
	if err := c.authorize(r, tagged(action, "autoScalingGroup:0:autoScalingGroupName/"+g.id, g.tags())); err != nil {
		return err
	}
	if size < g.number("minSize") || size > g.number("maxSize") {
		return invalid("ValidationError", "a size of %d is outside the limits of %s", size, g.id)
	}
	g.desired = size
	c.lab.World.Change("aws:autoscaling/group:Group", g.name, "desiredCapacity", property.New(float64(size))) // for the next refresh
	return nil
}
