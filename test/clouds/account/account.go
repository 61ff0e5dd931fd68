// Package account serves the parts of the clouds' APIs that find the resources of a simulated provider.
package account

import (
	"cmp"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"devctl/internal/engine/fakeprovider"
)

// New returns the API for the resources in a world.
func New(world *fakeprovider.World) http.Handler { return account{world} }

type account struct{ world *fakeprovider.World }

// shortType returns the last part of a type token, such as Vpc.
func shortType(token string) string { return token[strings.LastIndex(token, ":")+1:] }

type tag struct {
	Key, Value        string
	PropagateAtLaunch bool
}

// tags returns the tags of a resource. A group has them as a list.
func tags(t fakeprovider.Thing) []tag {
	var all []tag
	switch v := t.Inputs.Get("tags"); {
	case v.IsMap():
		for key, value := range v.AsMap().All {
			all = append(all, tag{Key: key, Value: value.AsString()})
		}
	case v.IsArray():
		for _, one := range v.AsArray().All {
			fields := one.AsMap()
			all = append(all, tag{fields.Get("key").AsString(), fields.Get("value").AsString(), fields.Get("propagateAtLaunch").AsBool()})
		}
	}
	return all
}

// DefaultRange makes a VPC on DigitalOcean the default of its region.
const DefaultRange = "10.98.0.0/20"

func (a account) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if a.serveAccount(w, r) {
		return
	}
	if name, isTag := strings.CutPrefix(r.URL.Path, "/v2/tags/"); isTag {
		a.serveTag(w, r, name)
		return
	}
	if kind, isDigitalOcean := strings.CutPrefix(r.URL.Path, "/v2/"); isDigitalOcean {
		a.serveDigitalOcean(w, r, kind)
		return
	}
	if err := r.ParseForm(); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	text, found := a.capacity(r)
	if !found {
		text, found = a.parts(r)
	}
	if found {
		_, _ = fmt.Fprintf(w, "<Response>%s</Response>", text)
		return
	}
	var answer any
	switch r.Form.Get("Action") {
	case "DescribeTags":
		answer = a.describeTags(r.Form)
	case "DescribeAutoScalingGroups":
		answer = a.describeGroups()
	case "ListRoleTags":
		answer = a.tagsOf("ListRoleTagsResult>Tags", "member", "Role", r.Form.Get("RoleName"))
	case "ListInstanceProfileTags":
		answer = a.tagsOf("ListInstanceProfileTagsResult>Tags", "member", "InstanceProfile", r.Form.Get("InstanceProfileName"))
	default:
		answer = a.tagsOf("TagSet", "Tag", "BucketV2", strings.TrimPrefix(r.URL.Path, "/"))
	}
	if answer == nil {
		http.Error(w, "<Error><Code>NoSuchEntity</Code></Error>", http.StatusNotFound)
		return
	}
	_ = xml.NewEncoder(w).Encode(answer)
}

// serveTag counts the droplets with a tag. Like DigitalOcean, it deletes a tag even if droplets have it.
func (a account) serveTag(w http.ResponseWriter, r *http.Request, name string) {
	if r.Method == http.MethodDelete {
		a.world.Lose("digitalocean:index/tag:Tag", name[strings.LastIndex(name, "-")+1:])
		w.WriteHeader(http.StatusNoContent)
		return
	}
	tagged := slices.DeleteFunc(a.world.Things(), func(t fakeprovider.Thing) bool {
		return shortType(t.Type) != "Droplet" || t.Inputs.Get("tags").AsArray().Get(0).AsString() != name
	})
	_, _ = fmt.Fprintf(w, `{"tag": {"resources": {"count": %d}}}`, len(tagged))
}

// list answers for DigitalOcean. Each list starts with a resource of another stack that has the same name.
func (a account) list(kind string) []map[string]any {
	rule := func(to string) any { return map[string]any{"destinations": map[string]any{"addresses": []string{to}}} }
	all := []map[string]any{{
		"id": Foreign, "name": "devctl-digitalocean-main", "description": "Stack digitalocean of devctl, 0123456789ab",
		"created_at": "2100-02-01T00:00:00Z", "ip_range": "10.99.0.0/20", "outbound_rules": []any{rule("10.99.0.0/20"), rule("0.0.0.0/0")},
	}}
	if kind == "images" {
		all[0]["id"] = json.Number(Foreign)
	}
	for _, t := range a.world.Things() {
		if !strings.HasSuffix(strings.ToLower(t.Type)+"s", kind) {
			continue
		}
		one := map[string]any{"id": t.ID, "created_at": created}
		if kind == "images" {
			one["id"] = json.Number(t.ID)
		}
		for field, input := range map[string]string{"name": "name", "description": "description", "ip_range": "ipRange"} {
			if v := t.Inputs.Get(input); v.IsString() {
				one[field] = v.AsString()
			}
		}
		one["default"] = one["ip_range"] == DefaultRange
		if kind == "firewalls" {
			var rules []any
			for _, r := range t.Inputs.Get("outboundRules").AsArray().All {
				rules = append(rules, rule(r.AsMap().Get("destinationAddresses").AsArray().Get(0).AsString()))
			}
			one["outbound_rules"] = rules
		}
		all = append(all, one)
	}
	return all
}

// created is when all resources were created. It is after the stack's authority, which has the real time.
const created = "2100-01-01T00:00:00Z"

// Foreign is the ID of another stack's resources.
const Foreign = "7"

// describeTags answers for EC2, whose IDs begin with the type's own prefix.
func (a account) describeTags(form url.Values) any {
	matches := func(id string, one tag) bool {
		if form.Get("Filter.1.Name") == "resource-id" {
			return slices.Contains(filterValues(form), id)
		}
		prefix := strings.TrimSuffix(form.Get("Filter.2.Value.1"), "*")
		return one.Key == form.Get("Filter.1.Value.1") && strings.HasPrefix(one.Value, prefix)
	}

	kinds := map[string]string{
		"Eip": "elastic-ip", "InternetGateway": "internet-gateway", "LaunchTemplate": "launch-template", "NetworkInterface": "network-interface",
		"RouteTable": "route-table", "SecurityGroup": "security-group", "Subnet": "subnet", "Volume": "volume", "Vpc": "vpc", "VpcEndpoint": "vpc-endpoint",
	}
	type item struct {
		ID    string `xml:"resourceId"`
		Type  string `xml:"resourceType"`
		Key   string `xml:"key"`
		Value string `xml:"value"`
	}
	var answer struct {
		XMLName xml.Name `xml:"DescribeTagsResponse"`
		Items   []item   `xml:"tagSet>item"`
	}
	for _, t := range a.world.Things() {
		for _, one := range tags(t) {
			if kind := kinds[shortType(t.Type)]; kind != "" && matches(t.ID, one) {
				answer.Items = append(answer.Items, item{t.ID, kind, one.Key, one.Value})
			}
		}
	}
	return answer
}

func (a account) describeGroups() any {
	type group struct {
		Name string `xml:"AutoScalingGroupName"`
		Tags []tag  `xml:"Tags>member"`
	}
	var answer struct {
		XMLName xml.Name `xml:"DescribeAutoScalingGroupsResponse"`
		Groups  []group  `xml:"DescribeAutoScalingGroupsResult>AutoScalingGroups>member"`
	}
	for _, t := range a.world.Things() {
		if shortType(t.Type) == "Group" {
			answer.Groups = append(answer.Groups, group{t.ID, tags(t)})
		}
	}
	return answer
}

// tagsOf returns the tags of a resource as items of a list, or nil if it does not exist.
func (a account) tagsOf(list, item, kind, id string) any {
	for _, t := range a.world.Things() {
		if shortType(t.Type) == kind && t.ID == id {
			text := ""
			for _, one := range tags(t) {
				text += Element(item, Element("Key", one.Key)+Element("Value", one.Value))
			}
			return struct {
				XMLName xml.Name `xml:"Response"`
				Content string   `xml:",innerxml"`
			}{Content: Element(list, text)}
		}
	}
	return nil
}

// input returns an input of a resource, or "" if it is not a string.
func input(t fakeprovider.Thing, name string) string {
	if v := t.Inputs.Get(name); v.IsString() {
		return v.AsString()
	}
	return ""
}

// serveDigitalOcean lists the resources of a kind, and deletes droplets and pools.
func (a account) serveDigitalOcean(w http.ResponseWriter, r *http.Request, kind string) {
	type object = map[string]any
	lists := map[string][]object{
		"keys": {{"name": "devctl-digitalocean-reader-0123456789ab", "access_key": Foreign}},
	}
	for _, t := range a.world.Things() {
		if r.Method == http.MethodDelete && slices.Contains(strings.Split(kind, "/"), t.ID) {
			a.world.Delete(t.Type, t.ID)
			w.WriteHeader(http.StatusNoContent)
			return
		}
		switch name := input(t, "name"); shortType(t.Type) {
		case "Droplet":
			lists["droplets"] = append(lists["droplets"], object{"id": json.Number(t.ID), "name": name, "vpc_uuid": input(t, "vpcUuid")})
		case "DropletAutoscale":
			template := object{"vpc_uuid": t.Inputs.Get("dropletTemplate").AsMap().Get("vpcUuid").AsString()}
			lists["autoscale_pools"] = append(lists["autoscale_pools"], object{"id": t.ID, "name": name, "droplet_template": template})
		case "DnsRecord":
			full := fullName(t)
			if kind == "domains/"+input(t, "domain")+"/records" && cmp.Or(r.FormValue("name"), full) == full && cmp.Or(r.FormValue("type"), input(t, "type")) == input(t, "type") {
				lists["domain_records"] = append(lists["domain_records"], object{"id": json.Number(t.ID), "name": name, "type": input(t, "type"), "data": input(t, "value")})
			}
		case "SpacesKey":
			lists["keys"] = append(lists["keys"], object{"name": name, "access_key": t.ID})
		case "ReservedIp":
			region := object{"slug": input(t, "region")}
			lists["reserved_ips"] = append(lists["reserved_ips"], object{"ip": t.ID, "region": region, "droplet": nil},
				object{"ip": Foreign, "region": region, "droplet": object{"id": 7}}, object{"ip": Foreign, "region": object{"slug": "syd1"}})
		}
	}
	if kind != "droplets" && kind != "reserved_ips" {
		lists[kind] = a.list(kind)
	}
	_ = json.NewEncoder(w).Encode(lists)
}

// parts answers requests for what has no tags on AWS, and for the objects in Spaces.
func (a account) parts(r *http.Request) (answer string, found bool) {
	// items lists the resources of a type that have an input with this value.
	items := func(list, kind, name, value string, item func(fakeprovider.Thing) string) string {
		text := ""
		for _, t := range a.world.Things() {
			if shortType(t.Type) == kind && input(t, name) == value {
				text += item(t)
			}
		}
		return Element(list, text)
	}
	only := func(name string) func(fakeprovider.Thing) string {
		return func(t fakeprovider.Thing) string { return Element("item>"+name, input(t, name)) }
	}
	switch id := r.Form.Get("Filter.1.Value.1"); r.Form.Get("Action") {
	case "DescribeSecurityGroupRules":
		return items("securityGroupRuleSet", "SecurityGroupRule", "securityGroupId", id, describeRule), true
	case "DescribeAddresses":
		return items("addressesSet", "Eip", "domain", "vpc", describeAddress), true
	case "DescribeRouteTables":
		return Element("routeTableSet>item", items("routeSet", "Route", "routeTableId", id, only("destinationCidrBlock"))+
			items("associationSet", "RouteTableAssociation", "routeTableId", id, only("subnetId"))), true
	case "GetSubnetCidrReservations":
		return items("subnetIpv4CidrReservationSet", "SubnetCidrReservation", "subnetId", r.Form.Get("SubnetId"), func(t fakeprovider.Thing) string {
			return Element("item", Element("subnetCidrReservationId", t.ID)+Element("description", input(t, "description")))
		}), true
	}
	if r.Method == http.MethodGet && r.URL.Path == "/" {
		for _, t := range a.world.Things() {
			if kind := shortType(t.Type); kind == "SpacesBucket" || kind == "BucketV2" {
				answer += Element("Bucket", Element("Name", t.ID)+Element("CreationDate", created))
			}
		}
		return Element("Buckets", answer), true
	}
	if strings.HasSuffix(r.URL.Path, "/rrset") {
		return a.recordSets(r.Form), true
	}
	return "", a.tagsOf("TagSet", "Tag", "SpacesBucket", strings.TrimPrefix(r.URL.Path, "/")) != nil
}

// Zone is the name of the account's zone in Route 53.
const Zone = "example.com"

// Address returns the address in the A record of a name, on either cloud, or "".
func Address(world *fakeprovider.World, name string) string {
	for _, t := range world.Things() {
		switch {
		case input(t, "type") != "A":
		case shortType(t.Type) == "Record" && input(t, "name") == name:
			return t.Inputs.Get("records").AsArray().Get(0).AsString()
		case shortType(t.Type) == "DnsRecord" && fullName(t) == name:
			return input(t, "value")
		}
	}
	return ""
}

// fullName returns the name of a record on DigitalOcean.
func fullName(t fakeprovider.Thing) string {
	return strings.TrimPrefix(input(t, "name")+"."+input(t, "domain"), "@.")
}

// recordSets lists the records in Route 53 from a name and a type on. Its pages are short, so that callers must follow them.
func (a account) recordSets(query url.Values) string {
	const pageSize = 3
	type set struct{ name, kind, value string }
	all := []set{{Zone + ".", "NS", "ns.example.net."}, {Zone + ".", "SOA", "ns.example.net. admin.example.net. 1 7200 900 1209600 86400"}}
	for _, t := range a.world.Things() {
		if shortType(t.Type) == "Record" {
			all = append(all, set{input(t, "name") + ".", input(t, "type"), t.Inputs.Get("records").AsArray().Get(0).AsString()})
		}
	}
	order := func(a, b set) int { return cmp.Or(cmp.Compare(a.name, b.name), cmp.Compare(a.kind, b.kind)) }
	slices.SortFunc(all, order)
	first, _ := slices.BinarySearchFunc(all, set{name: query.Get("name"), kind: query.Get("type")}, order)
	var sets, more string
	for i, s := range all[first:] {
		if i == pageSize {
			more = Element("IsTruncated", true) + Element("NextRecordName", s.name) + Element("NextRecordType", s.kind)
			break
		}
		s.name = strings.ReplaceAll(s.name, "*", `\052`)
		sets += Element("ResourceRecordSet", Element("Name", s.name)+Element("Type", s.kind)+Element("ResourceRecords>ResourceRecord>Value", s.value))
	}
	return Element("ResourceRecordSets", sets) + more
}

// describeRule returns an item for each source of a rule, in another order than the program's.
func describeRule(t fakeprovider.Thing) (text string) {
	first, last := t.Inputs.Get("fromPort").AsNumber(), t.Inputs.Get("toPort").AsNumber()
	if protocol := input(t, "protocol"); protocol != "tcp" && protocol != "udp" {
		first, last = -1, -1
	}
	add := func(field, source string) {
		text = Element("item", Element("description", input(t, "description"))+Element("isEgress", input(t, "type") == "egress")+
			Element("ipProtocol", input(t, "protocol"))+Element("fromPort", first)+Element("toPort", last)+Element(field, source)) + text
	}
	for name, field := range map[string]string{"cidrBlocks": "cidrIpv4", "prefixListIds": "prefixListId"} {
		if v := t.Inputs.Get(name); v.IsArray() {
			for _, source := range v.AsArray().All {
				add(field, source.AsString())
			}
		}
	}
	if text == "" {
		add("referencedGroupInfo>groupId", cmp.Or(input(t, "sourceSecurityGroupId"), input(t, "securityGroupId")))
	}
	return text
}

// Element returns XML with content in nested elements, such as a>b.
func Element(path string, content any) string {
	name, rest, nested := strings.Cut(path, ">")
	if nested {
		content = Element(rest, content)
	}
	return fmt.Sprintf("<%s>%v</%[1]s>", name, content)
}
