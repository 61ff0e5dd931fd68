// Package componentstest runs Pulumi programs without an engine and without a cloud, for tests and examples.
package componentstest

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/pulumi/pulumi/sdk/v3/go/common/resource"
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/api"
)

// Engine records what a program registers. It invents the values that a cloud would choose.
type Engine struct {
	// Answers are the results of functions, by their tokens.
	Answers map[string]map[string]any
	// Lookups are the calls of the providers' functions.
	Lookups []pulumi.MockCallArgs
	// Resources are the registered resources and components by "type name", where the type has no module: "Vpc network".
	Resources map[string]pulumi.MockResourceArgs

	mu sync.Mutex
}

// Run runs a program for a stack.
func (e *Engine) Run(stack string, program pulumi.RunFunc, opts ...pulumi.RunOption) error {
	e.Resources = map[string]pulumi.MockResourceArgs{}
	return pulumi.RunErr(program, append(opts, pulumi.WithMocks("shop", stack, e))...)
}

// Preview is the option for a preview.
func Preview(info *pulumi.RunInfo) { info.DryRun = true }

// Names returns the sorted keys of the Resources that have one of these types.
func (e *Engine) Names(types ...string) (names []string) {
	for key := range e.Resources {
		if kind, _, _ := strings.Cut(key, " "); slices.Contains(types, kind) {
			names = append(names, key)
		}
	}
	slices.Sort(names)
	return names
}

// Print previews a program for the stack aws, and prints its error or its resources of these types.
func Print(program pulumi.RunFunc, types ...string) {
	var e Engine
	if err := e.Run("aws", program, Preview); err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println(strings.Join(e.Names(types...), "\n"))
}

// NewResource implements pulumi.MockResourceMonitor.
func (e *Engine) NewResource(args pulumi.MockResourceArgs) (string, resource.PropertyMap, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	key := args.TypeToken[strings.LastIndex(args.TypeToken, ":")+1:] + " " + args.Name
	e.Resources[key] = args

	byRole := map[string]any{}
	for _, role := range api.Roles() {
		byRole[string(role)] = "PEM"
	}
	outputs := resource.NewPropertyMapFromMap(map[string]any{
		"caCert": "PEM", "caKey": "PEM", "adminCert": "PEM", "adminKey": "PEM",
		"bootstrapCerts": byRole, "bootstrapKeys": byRole, "result": "a password",
		"arn": "ARN of " + key, "publicIp": "192.0.2.1", "ipAddress": "192.0.2.1", "latestVersion": 1,
		"accessKey": "access", "secretKey": "secret",
	})
	maps.Copy(outputs, args.Inputs)
	return strings.ReplaceAll(key, " ", "-"), outputs, nil
}

// Call implements pulumi.MockResourceMonitor.
func (e *Engine) Call(args pulumi.MockCallArgs) (resource.PropertyMap, error) {
	if strings.HasPrefix(args.Token, "pulumi:") {
		return resource.NewPropertyMapFromMap(e.Answers[args.Token]), nil
	}

	e.mu.Lock()
	defer e.mu.Unlock()
	e.Lookups = append(e.Lookups, args)
	return resource.NewPropertyMapFromMap(map[string]any{"id": "image", "imageId": "image"}), nil
}
