package stacks

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"

	"devctl/api"
)

// Values are the settings of a stack as texts, by their keys in the spec without "devctl:". Unset keys are missing.
type Values map[string]string

// turnedOn is the value of a mapping that turns a kind of service on.
const turnedOn = "on"

// Values returns the spec's settings, including defaults.
func (s *Spec) Values() Values {
	values := Values{}
	for _, k := range keys() {
		values.set(k.path, k.valueIn(s))
	}
	return values
}

// The keys of Pulumi.yaml in ValuesWithProject.
const (
	ProjectNameKey    = "name (Pulumi.yaml)"
	ProjectVersionKey = "devctlVersion (Pulumi.yaml)"
)

// ValuesWithProject is Values with the keys of the project's file, which decide about all of its stacks.
func (s *Spec) ValuesWithProject() Values {
	values := s.Values()
	values.set(ProjectNameKey, s.ProjectName)
	values.set(ProjectVersionKey, s.ProjectVersion)
	return values
}

// DeployedValues returns the settings that a deployment contains. The others are in the stack's resources.
func DeployedValues(d api.Deployment) Values {
	values := Values(ControllerSettings(d))
	for _, k := range kindKeys() {
		text, found := d.Settings[k.path]
		if !found {
			continue
		}
		delete(values, strings.TrimPrefix(k.path, namespace))
		values.set(k.path, k.decode(text))
	}

	values.set("redis.shards", d.Redis.Shards)
	values.set("endpoint.statsPort", d.Balancer.StatsPort)
	values.set("endpoint.tls", d.Balancer.TLS)
	values.set("endpoint.trustedProxies", d.Endpoint.TrustedProxies)
	values.set("redis.open", d.Redis.Open)
	values.set("redis.engine", d.Redis.Engine)

	if d.Redis.Shards > 0 {
		values.set("redis.replicas", d.Redis.Replicas)
		values.set("redis.maxmemory", Size(d.Redis.MaxMemory))
		values.set("endpoint.port", d.Balancer.Port)
	}

	if d.Endpoint.Platform == "" { // a cloud chooses it
		values.set("endpoint.address", d.Endpoint.Address)
	}
	if d.Endpoint.Floating != "" {
		values.set("endpoint.address", d.Endpoint.Floating)
	}

	if d.Page != nil {
		values.set("page.port", d.Page.Port)
	}
	if d.MrRedis > 0 {
		values.set("mrRedis.port", d.MrRedis)
	}
	return values
}

// decode reverses Spec.kindSettings for one key.
func (k key) decode(text json.RawMessage) any {
	if k.field == nil {
		return turnedOn
	}
	value := reflect.New(reflect.TypeOf(k.preset))
	var number int64
	if value.Elem().CanInt() && json.Unmarshal(text, &number) == nil {
		value.Elem().SetInt(number)
	} else if json.Unmarshal(text, value.Interface()) != nil {
		return string(text)
	}
	return value.Elem().Interface()
}

func (v Values) set(path string, value any) {
	if text := FormatValue(value); text != "" && text != "[]" && text != "false" {
		v[strings.TrimPrefix(path, namespace)] = text
	}
}

// FormatValue returns a value of a Difference as in YAML. It is empty for nil.
func FormatValue(value any) string {
	if list, ok := value.([]string); ok {
		return "[" + strings.Join(list, ", ") + "]"
	}
	switch v := reflect.ValueOf(value); {
	case value == nil, v.Kind() == reflect.Slice && v.Len() == 0:
		return ""
	case v.Kind() == reflect.Slice:
		text, _ := json.Marshal(value) // it is plain data
		return string(text)
	}
	return fmt.Sprint(value)
}
