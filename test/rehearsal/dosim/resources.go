package dosim

import (
	"encoding/json"
	"strings"

	"github.com/pulumi/pulumi/sdk/v3/go/property"

	"devctl/internal/engine/fakeprovider"
)

const (
	typeDroplet = "digitalocean:index/droplet:Droplet"
	typePool    = "digitalocean:index/dropletAutoscale:DropletAutoscale"
)

// resource has those inputs of all types of resources that have an effect.
type resource struct {
	kind, id string

	template
	GracefulShutdown bool

	DropletTemplate template
	Config          struct{ TargetNumberInstances int }

	IPRange                     string
	InboundRules, OutboundRules []rule

	Bucket, Key, ACL string
	Grants           []grant
}

// template is what a droplet is created from.
type template struct {
	Name, Region, Image, UserData, VpcUUID string
	Size                                   any // a number for volumes
	SSHKeys, Tags, VolumeIDs               []string
}

// inputs returns the droplet as the provider has it after a refresh. The API does not know the two flags, so they keep devctl's values.
func (t template) inputs() property.Map {
	size, _ := t.Size.(string)
	all := map[string]property.Value{
		"name": property.New(t.Name), "region": property.New(t.Region), "image": property.New(t.Image), "size": property.New(size),
		"vpcUuid": property.New(t.VpcUUID), "userData": property.New(t.UserData).WithSecret(true),
		"dropletAgent": property.New(false), "gracefulShutdown": property.New(true),
	}
	for name, texts := range map[string][]string{"sshKeys": t.SSHKeys, "tags": t.Tags, "volumeIds": t.VolumeIDs} {
		var list []property.Value
		for _, text := range texts {
			list = append(list, property.New(text))
		}
		if list != nil {
			all[name] = property.New(list)
		}
	}
	return property.NewMap(all)
}

func resourceOf(t fakeprovider.Thing) resource {
	r := resource{kind: t.Type[strings.LastIndex(t.Type, ":")+1:], id: t.ID}
	text, err := json.Marshal(plain(property.New(t.Inputs)))
	if err == nil {
		err = json.Unmarshal(text, &r)
	}
	if err != nil {
		panic(err) // the stand-in has checked the types
	}
	return r
}

// plain returns a value in the types of encoding/json.
func plain(v property.Value) any {
	switch {
	case v.IsString():
		return v.AsString()
	case v.IsNumber():
		return v.AsNumber()
	case v.IsBool():
		return v.AsBool()
	case v.IsArray():
		var all []any
		for _, element := range v.AsArray().All {
			all = append(all, plain(element))
		}
		return all
	case v.IsMap():
		all := map[string]any{}
		for key, element := range v.AsMap().All {
			all[key] = plain(element)
		}
		return all
	}
	return nil
}

// all returns the resources of a kind, such as Vpc.
func (c *Cloud) all(kind string) (found []resource) {
	for _, t := range c.lab.World.Things() {
		if strings.HasSuffix(t.Type, ":"+kind) {
			found = append(found, resourceOf(t))
		}
	}
	return found
}

// get returns a resource, or the zero value.
func (c *Cloud) get(kind, id string) resource {
	for _, r := range c.all(kind) {
		if r.id == id {
			return r
		}
	}
	return resource{}
}
