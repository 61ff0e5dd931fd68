package stacks

import (
	"bytes"
	"encoding/json"
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/santhosh-tekuri/jsonschema/v6"
	"go.yaml.in/yaml/v3"
)

var update = flag.Bool("update", false, "rewrite the golden files in testdata")

func TestSchemaGolden(t *testing.T) {
	t.Parallel()
	golden := filepath.Join("testdata", "schema.json")
	if *update {
		if err := os.WriteFile(golden, Schema(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(golden)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), string(Schema())); diff != "" {
		t.Errorf("%s (-want +got, -update accepts it):\n%s", golden, diff)
	}
}

// TestSchemaAgreesWithParse checks the same invalid files with both.
func TestSchemaAgreesWithParse(t *testing.T) {
	t.Parallel()
	schema := compileSchema(t)
	for _, tt := range badSpecs() {
		if !tt.schema {
			continue // only Parse can find this error
		}
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			if err := schema.Validate(toJSON(t, decodeYAML(t, tt.file))); err == nil {
				t.Errorf("the schema accepts what Parse refuses:\n%s", tt.file)
			}
		})
	}
}

func TestSchemaAcceptsValidFiles(t *testing.T) {
	t.Parallel()
	schema := compileSchema(t)
	shipped, err := os.ReadFile("Pulumi.local.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for name, file := range map[string]string{
		"the shipped file": string(shipped),
		"the least on AWS": awsSpec, "the least on DigitalOcean": digitaloceanSpec,
		"the least":     local,
		"Pulumi's keys": "encryptionsalt: v1:x\n" + local + "  aws:region: eu-central-1\n",
	} {
		if err := schema.Validate(toJSON(t, decodeYAML(t, file))); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestKeys checks the table of keys. Each key must have the texts for the schema and for messages, and both the schema
// and Parse must accept its example.
func TestKeys(t *testing.T) {
	t.Parallel()
	schema := compileSchema(t)
	for _, k := range keys() {
		if k.doc == "" || k.want == "" {
			t.Errorf("%s lacks a description or what is valid", k.path)
		}
		if k.field == nil {
			continue
		}
		base := map[string]string{"": local, ProviderLocal: local, ProviderServers: oneServer, ProviderAWS: awsSpec, ProviderDigitalOcean: digitaloceanSpec}[k.provider]
		if strings.HasSuffix(k.path, ".machineType") || k.path == "devctl:backups.bucket" || k.path == "devctl:endpoint.clientCidrs" || k.path == portCIDRsKey || k.path == "devctl:nodes.data.disk" || k.path == ArchitectureKey {
			base = awsSpec // not valid for local stacks
		}
		if k.path == "devctl:nodes.data.max" {
			base = awsSpec + "  devctl:nodes: {data: {disk: 20GiB}}\n"
		}
		if strings.HasPrefix(k.path, "devctl:backups.") && k.provider == ProviderServers {
			base += "  devctl:backups: {bucket: other, endpoint: 'https://other.example.com'}\n"
		}
		if strings.HasPrefix(k.path, "devctl:dns.") {
			base = oneServer + "  devctl:dns: {provider: rfc2136, zone: test, server: ns.test, key: other}\n"
		}
		if strings.HasPrefix(k.path, "devctl:updates.") || k.path == "devctl:endpoint.balancers" {
			base = oneServer
		}
		if k.path == appPortsKey || k.path == appHostsKey {
			base += "  devctl:apps: [other]\n"
		}
		if strings.HasPrefix(k.path, "devctl:console.") {
			base += "  devctl:console: {host: other.example.com}\n"
		}
		if strings.HasPrefix(k.path, "devctl:login.") { // it needs all three
			base += "  devctl:login: {issuer: 'https://other.example.com', clientId: other, host: other.example.com}\n"
		}
		if strings.HasPrefix(k.path, "devctl:alarms.") {
			base += "  devctl:monitoring: {}\n  devctl:alarms: {mail: {to: [a@other.test], from: b@other.test, server: 'other.test:25'}}\n"
		}
		config := decodeYAML(t, base).(map[string]any)["config"].(map[string]any)
		into, name := config, k.path
		for top, rest, found := strings.Cut(name, "."); found; top, rest, found = strings.Cut(name, ".") {
			if into[top] == nil {
				into[top] = map[string]any{}
			}
			into, name = into[top].(map[string]any), rest
		}
		if k.path == "devctl:digitalocean.coreos.url" {
			delete(into, "imageId") // only one of the two may be set
		}
		into[name] = k.example
		file, err := yaml.Marshal(map[string]any{"config": config})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := Parse("example.yaml", file, "local"); err != nil {
			t.Errorf("example of %s: %v", k.path, err)
		}
		if err := schema.Validate(toJSON(t, decodeYAML(t, string(file)))); err != nil {
			t.Errorf("example of %s: %v", k.path, err)
		}
	}
}

const oneServer = "config:\n  devctl:provider: servers\n  devctl:servers: {main-1: {ssh: root@203.0.113.1}}\n"

func compileSchema(t *testing.T) *jsonschema.Schema {
	t.Helper()
	document, err := jsonschema.UnmarshalJSON(bytes.NewReader(Schema()))
	if err != nil {
		t.Fatal(err)
	}
	compiler := jsonschema.NewCompiler()
	if err := compiler.AddResource("schema.json", document); err != nil {
		t.Fatal(err)
	}
	schema, err := compiler.Compile("schema.json")
	if err != nil {
		t.Fatal(err)
	}
	return schema
}

// toJSON converts values from the YAML decoder to the types of the validator.
func toJSON(t *testing.T, value any) any {
	t.Helper()
	data, err := json.Marshal(value)
	if err != nil {
		t.Fatal(err)
	}
	plain, err := jsonschema.UnmarshalJSON(bytes.NewReader(data))
	if err != nil {
		t.Fatal(err)
	}
	return plain
}
