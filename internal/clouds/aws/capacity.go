package aws

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/autoscaling"
	"github.com/aws/aws-sdk-go-v2/service/autoscaling/types"
)

// filter returns the parameters of a request to EC2 with one filter.
func filter(name string, values ...string) url.Values {
	form := url.Values{"Filter.1.Name": {name}}
	for i, value := range values {
		form.Set(fmt.Sprint("Filter.1.Value.", i+1), value)
	}
	return form
}

// AvailabilityZones returns the account's zones in the region. An impaired one counts, so that its stacks can change.
func (c Client) AvailabilityZones(ctx context.Context) (names []string, _ error) {
	type zone struct {
		Name string `xml:"zoneName"`
	}
	all, err := c.describe[zone](ctx, "DescribeAvailabilityZones", "availabilityZoneInfo", filter("zone-type", "availability-zone"))
	if err == nil && len(all) == 0 {
		err = errors.New("call ec2:DescribeAvailabilityZones: the answer has no zones")
	}
	for _, z := range all {
		names = append(names, z.Name)
	}
	slices.Sort(names)
	return names, err
}

// Offerings returns the zones of the region that have each of these machine types. It leaves out unknown types.
func (c Client) Offerings(ctx context.Context, names []string) (map[string][]string, error) {
	type offering struct {
		Name string `xml:"instanceType"`
		Zone string `xml:"location"`
	}
	form := filter("instance-type", names...)
	form.Set("LocationType", "availability-zone")
	all, err := c.describe[offering](ctx, "DescribeInstanceTypeOfferings", "instanceTypeOfferingSet", form)

	zones := map[string][]string{}
	for _, o := range all {
		zones[o.Name] = append(zones[o.Name], o.Zone)
	}
	return zones, err
}

// RunningInstance is a machine of the account.
type RunningInstance struct {
	Type      string `xml:"instanceType"`
	Lifecycle string `xml:"instanceLifecycle"` // empty for On-Demand
	Tags      []Tag  `xml:"tagSet>item"`
}

// OnDemandInstances returns the region's machines that count against the quotas for On-Demand instances.
func (c Client) OnDemandInstances(ctx context.Context) (all []RunningInstance, _ error) {
	type launch struct {
		Instances []RunningInstance `xml:"instancesSet>item"`
	}
	form := filter("instance-state-name", "pending", "running")
	form.Set("MaxResults", "200")
	launches, err := c.describe[launch](ctx, "DescribeInstances", "reservationSet", form)
	for _, l := range launches {
		all = append(all, l.Instances...)
	}
	return slices.DeleteFunc(all, func(i RunningInstance) bool { return i.Lifecycle != "" }), err
}

// Processors returns the vCPUs of those machine types that the region has.
func (c Client) Processors(ctx context.Context, names []string) (map[string]int, error) {
	type machineType struct {
		Name  string `xml:"instanceType"`
		VCPUs int    `xml:"vCpuInfo>defaultVCpus"`
	}
	all, err := c.describe[machineType](ctx, "DescribeInstanceTypes", "instanceTypeSet", filter("instance-type", names...))
	processors := map[string]int{}
	for _, t := range all {
		processors[t.Name] = t.VCPUs
	}
	return processors, err
}

// LaunchFailure returns why the last activity of a group has failed, or "" if it has not.
func (c Client) LaunchFailure(ctx context.Context, group string) (string, error) {
	input := &autoscaling.DescribeScalingActivitiesInput{AutoScalingGroupName: &group, MaxRecords: new(int32(1))}
	found, err := c.scaling().DescribeScalingActivities(ctx, input)
	if err != nil {
		return "", fmt.Errorf("read the activities of autoscaling group %s: %w", group, scalingCause(err))
	}
	if len(found.Activities) == 0 || found.Activities[0].StatusCode == types.ScalingActivityStatusCodeSuccessful {
		return "", nil
	}
	return aws.ToString(found.Activities[0].StatusMessage), nil
}
