// Package docs embeds the manual for `devctl docs`. Only devctl may link it: a change to a page must not change the
// programs that run on nodes.
package docs

import "embed"

// Pages holds all Markdown files of this directory.
//
//go:embed *.md */*.md */*/*.md
var Pages embed.FS
