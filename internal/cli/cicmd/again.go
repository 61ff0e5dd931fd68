package cicmd

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"devctl/internal/base/shellwords"
	"devctl/internal/cli/session"
	"devctl/internal/ops/workflows"
)

// keepEarlier gives the flags that the user has left out their values from the existing files.
func keepEarlier(cmd *cobra.Command, sess *session.Session, opts *initOptions, earlier workflows.Choices) {
	given, source := cmd.Flags().Changed, &opts.config.Source
	if given("git") || given("archive") { // a checksum or a tag belongs to the old source
		earlier.Source = workflows.Source{}
	}
	var kept []string
	keep := func(flag string, value *string, old string) {
		if !given(flag) && old != "" && old != *value {
			*value = old
			kept = append(kept, "--"+flag+" "+shellwords.Readable(old))
		}
	}
	keep("staging", &opts.staging, earlier.Staging)
	keep("production", &opts.production, earlier.Production)
	keep("branch", &opts.config.Branch, earlier.Branch)
	keep("git", &source.Git, earlier.Source.Git)
	keep("ref", &source.Ref, earlier.Source.Ref)
	keep("archive", &source.Archive, earlier.Source.Archive)
	keep("sha256", &source.SHA256, earlier.Source.SHA256)
	if len(kept) > 0 {
		sess.Say("Kept from the existing files: %s", strings.Join(kept, " "))
	}
	sameArchive := earlier.Source.SHA256 != "" && !given("sha256")
	sameRef := earlier.Source.Ref != "" && !given("ref")
	if sameArchive || sameRef {
		sess.Say("So jobs install the same devctl as before. After an upgrade, give a new --archive and --sha256, or --git.")
	}
}

// warnOfEdits names the files whose edits CI no longer runs. It also prints with --quiet.
func warnOfEdits(sess *session.Session, saved []workflows.Saved) {
	if len(saved) == 0 {
		return
	}
	lines := []string{"the new files lack your edits. Repeat those that you need, and delete these copies of the old files:"}
	for _, s := range saved {
		note := "has your edits"
		if !s.Edited {
			note = "has no checksum, and may have edits"
		}
		lines = append(lines, fmt.Sprintf("  %s %s", s.Copy, note))
	}
	fmt.Fprintln(sess.Streams.Err, sess.ErrStyle().Warn("warning: ")+strings.Join(lines, "\n"))
}
