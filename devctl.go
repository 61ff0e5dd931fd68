// Package devctl contains this repository's Pulumi.yaml and local stack. devctl uses them if you run it outside a
// project directory. The package is in the root folder because Go can only embed files from a package's own folder.
package devctl

import "embed"

// DefaultProject holds Pulumi.yaml and its one stack file, under the paths they have in this repository.
//
//go:embed Pulumi.yaml stacks/Pulumi.local.yaml
var DefaultProject embed.FS

// Examples holds a stack file for every provider, in the folder stacks. A pattern would also embed your own stacks.
//
//go:embed stacks/Pulumi.local.yaml stacks/Pulumi.servers.yaml stacks/Pulumi.aws.yaml stacks/Pulumi.digitalocean.yaml
var Examples embed.FS

// Changelog is the page `devctl docs changelog`.
//
//go:embed CHANGELOG.md
var Changelog []byte
