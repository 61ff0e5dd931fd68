package clouds

import (
	"encoding/json"
	"os"
	"os/exec"
	"reflect"
	"strings"
	"testing"

	"github.com/pulumi/pulumi-aws/sdk/v6/go/aws/autoscaling"
	"github.com/pulumi/pulumi-aws/sdk/v6/go/aws/ebs"
	"github.com/pulumi/pulumi-aws/sdk/v6/go/aws/ec2"
	"github.com/pulumi/pulumi-aws/sdk/v6/go/aws/iam"
	"github.com/pulumi/pulumi-aws/sdk/v6/go/aws/route53"
	"github.com/pulumi/pulumi-aws/sdk/v6/go/aws/s3"
	do "github.com/pulumi/pulumi-digitalocean/sdk/v4/go/digitalocean"
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"
)

// arguments are the inputs of all types in the schemas.
var arguments = map[string]map[string]pulumi.Input{
	"aws": {
		"aws:autoscaling/group:Group":                                          autoscaling.GroupArgs{},
		"aws:ebs/volume:Volume":                                                ebs.VolumeArgs{},
		"aws:ec2/eip:Eip":                                                      ec2.EipArgs{},
		"aws:ec2/eipAssociation:EipAssociation":                                ec2.EipAssociationArgs{},
		"aws:ec2/internetGateway:InternetGateway":                              ec2.InternetGatewayArgs{},
		"aws:ec2/launchTemplate:LaunchTemplate":                                ec2.LaunchTemplateArgs{},
		"aws:ec2/networkInterface:NetworkInterface":                            ec2.NetworkInterfaceArgs{},
		"aws:ec2/route:Route":                                                  ec2.RouteArgs{},
		"aws:ec2/routeTable:RouteTable":                                        ec2.RouteTableArgs{},
		"aws:ec2/routeTableAssociation:RouteTableAssociation":                  ec2.RouteTableAssociationArgs{},
		"aws:ec2/securityGroup:SecurityGroup":                                  ec2.SecurityGroupArgs{},
		"aws:ec2/securityGroupRule:SecurityGroupRule":                          ec2.SecurityGroupRuleArgs{},
		"aws:ec2/subnet:Subnet":                                                ec2.SubnetArgs{},
		"aws:ec2/subnetCidrReservation:SubnetCidrReservation":                  ec2.SubnetCidrReservationArgs{},
		"aws:ec2/vpc:Vpc":                                                      ec2.VpcArgs{},
		"aws:ec2/vpcEndpoint:VpcEndpoint":                                      ec2.VpcEndpointArgs{},
		"aws:iam/instanceProfile:InstanceProfile":                              iam.InstanceProfileArgs{},
		"aws:iam/role:Role":                                                    iam.RoleArgs{},
		"aws:iam/rolePolicy:RolePolicy":                                        iam.RolePolicyArgs{},
		"aws:route53/record:Record":                                            route53.RecordArgs{},
		"aws:s3/bucketObjectv2:BucketObjectv2":                                 s3.BucketObjectv2Args{},
		"aws:s3/bucketOwnershipControls:BucketOwnershipControls":               s3.BucketOwnershipControlsArgs{},
		"aws:s3/bucketPolicy:BucketPolicy":                                     s3.BucketPolicyArgs{},
		"aws:s3/bucketPublicAccessBlock:BucketPublicAccessBlock":               s3.BucketPublicAccessBlockArgs{},
		"aws:s3/bucketV2:BucketV2":                                             s3.BucketV2Args{},
		"aws:s3/bucketVersioningV2:BucketVersioningV2":                         s3.BucketVersioningV2Args{},
		"aws:s3/bucketLifecycleConfigurationV2:BucketLifecycleConfigurationV2": s3.BucketLifecycleConfigurationV2Args{},
		"aws:s3/bucketServerSideEncryptionConfigurationV2:BucketServerSideEncryptionConfigurationV2": s3.BucketServerSideEncryptionConfigurationV2Args{},
	},
	"digitalocean": {
		"digitalocean:index/customImage:CustomImage":               do.CustomImageArgs{},
		"digitalocean:index/dnsRecord:DnsRecord":                   do.DnsRecordArgs{},
		"digitalocean:index/droplet:Droplet":                       do.DropletArgs{},
		"digitalocean:index/dropletAutoscale:DropletAutoscale":     do.DropletAutoscaleArgs{},
		"digitalocean:index/firewall:Firewall":                     do.FirewallArgs{},
		"digitalocean:index/project:Project":                       do.ProjectArgs{},
		"digitalocean:index/projectResources:ProjectResources":     do.ProjectResourcesArgs{},
		"digitalocean:index/reservedIp:ReservedIp":                 do.ReservedIpArgs{},
		"digitalocean:index/spacesBucket:SpacesBucket":             do.SpacesBucketArgs{},
		"digitalocean:index/spacesBucketObject:SpacesBucketObject": do.SpacesBucketObjectArgs{},
		"digitalocean:index/spacesKey:SpacesKey":                   do.SpacesKeyArgs{},
		"digitalocean:index/tag:Tag":                               do.TagArgs{},
		"digitalocean:index/volume:Volume":                         do.VolumeArgs{},
		"digitalocean:index/vpc:Vpc":                               do.VpcArgs{},
	},
}

// newer are inputs that a provider's schema has, but the pinned SDK does not.
var newer = map[string]bool{
	"digitalocean:index/droplet:Droplet publicNetworking":                                   true,
	"digitalocean:index/dropletAutoscale:DropletAutoscale dropletTemplate.publicNetworking": true,
}

// sdks are the modules of the SDKs.
var sdks = map[string]string{
	"aws":          "github.com/pulumi/pulumi-aws/sdk/v6",
	"digitalocean": "github.com/pulumi/pulumi-digitalocean/sdk/v4",
}

type schema struct {
	Version   string
	Resources map[string]struct{ Inputs map[string]field }
}

// field describes an input or a part of it.
type field struct {
	Type   string
	Of     *field
	Fields map[string]field
}

// inputs records the types of a field and its parts, by path. Elements of lists, sets and maps are called []: "tags[]"
// is a string.
func (f field) inputs(into map[string]string, path string) {
	into[path] = f.Type
	if f.Of != nil {
		f.Of.inputs(into, path+"[]")
	}
	for name, part := range f.Fields {
		part.inputs(into, path+"."+name)
	}
}

// TestSchemas checks that the schemas have the same inputs and the same version as the SDKs.
func TestSchemas(t *testing.T) {
	t.Parallel()
	for pkg, types := range arguments {
		data, err := os.ReadFile("../../internal/engine/fakeprovider/schemas/" + pkg + ".json")
		if err != nil {
			t.Fatal(err)
		}
		var known schema
		if err := json.Unmarshal(data, &known); err != nil {
			t.Fatal(err)
		}
		version, err := exec.Command("go", "list", "-m", "-f", "{{.Version}}", sdks[pkg]).Output()
		if err != nil {
			t.Fatal(err)
		}
		if got := "v" + known.Version; got != strings.TrimSpace(string(version)) {
			t.Errorf("the schema of %s is version %s, the SDK %s", pkg, got, version)
		}
		if len(known.Resources) != len(types) {
			t.Errorf("the schema of %s has %d types, this test %d", pkg, len(known.Resources), len(types))
		}
		for token, resource := range known.Resources {
			if types[token] == nil {
				t.Errorf("this test does not know %s", token)
				continue
			}
			sent, inputs := map[string]string{}, map[string]string{}
			collect(sent, "", types[token].ElementType())
			for name, f := range resource.Inputs {
				f.inputs(inputs, name)
			}
			for path, kind := range inputs {
				if newer[token+" "+path] {
					continue
				}
				if kind == "set" {
					kind = "list" // the SDKs do not distinguish them
				}
				if got := sent[path]; got != kind && got != "any" {
					t.Errorf("%s %s: the schema has %q, the SDK %q", token, path, kind, got)
				}
			}
		}
	}
}

// collect records the types of everything in a value, by path, with the same names as field.inputs.
func collect(into map[string]string, path string, typ reflect.Type) {
	kind := ""
	switch typ.Kind() {
	case reflect.Pointer:
		collect(into, path, typ.Elem())
		return
	case reflect.String:
		kind = "string"
	case reflect.Int:
		kind = "int"
	case reflect.Float64:
		kind = "number"
	case reflect.Bool:
		kind = "bool"
	case reflect.Slice:
		kind = "list"
		collect(into, path+"[]", typ.Elem())
	case reflect.Map:
		kind = "map"
		collect(into, path+"[]", typ.Elem())
	case reflect.Struct:
		kind = "object"
		for field := range typ.Fields() {
			name := field.Tag.Get("pulumi")
			if path != "" {
				name = path + "." + name
			}
			collect(into, name, field.Type)
		}
	case reflect.Interface:
		if kind = "any"; typ == reflect.TypeFor[pulumi.AssetOrArchive]() {
			kind = "asset"
		}
	}
	into[path] = kind
}
