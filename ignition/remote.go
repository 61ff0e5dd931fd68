package ignition

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/hex"
	"fmt"
	"io"
	"strings"

	"github.com/coreos/ignition/v2/config/util"
	"github.com/coreos/ignition/v2/config/v3_3/types"
)

// Remote is a file that a snippet takes from a web server.
type Remote struct {
	URL  string
	Hash string // of the unpacked content: sha256- or sha512-, and lower-case hex
	Gzip bool
}

// Unpack copies the file's content from the server's response, and fails if Ignition would refuse it.
func (r Remote) Unpack(to io.Writer, response io.Reader) error {
	if r.Gzip {
		unpacked, err := gzip.NewReader(response)
		if err != nil {
			return fmt.Errorf("unpack gzip: %w", err)
		}
		response = unpacked
	}
	return copyVerified(to, response, r.Hash)
}

// copyVerified copies content, and compares it with a hash in Ignition's form.
func copyVerified(to io.Writer, content io.Reader, want string) error {
	function, _, _ := strings.Cut(want, "-")
	sum := sha256.New()
	if function == "sha512" {
		sum = sha512.New()
	}
	if _, err := io.Copy(io.MultiWriter(to, sum), content); err != nil {
		return fmt.Errorf("copy the content: %w", err)
	}

	if got := function + "-" + hex.EncodeToString(sum.Sum(nil)); !strings.EqualFold(got, want) {
		return fmt.Errorf("the content has the hash %s, but verification.hash is %s", got, want)
	}
	return nil
}

// Remotes returns what the snippets of a role download.
func Remotes(snippets []Snippet) (all []Remote, _ error) {
	merged, err := mergeSnippets(snippets)
	if err != nil {
		return nil, err
	}
	for _, r := range resourcesOf(merged.Storage.Files...) {
		if remote, found := remoteOf(*r); found {
			all = append(all, remote)
		}
	}
	return all, nil
}

func remoteOf(r types.Resource) (_ Remote, found bool) {
	if r.Source == nil || r.Verification.Hash == nil || strings.HasPrefix(*r.Source, "data:") {
		return Remote{}, false
	}
	return Remote{URL: *r.Source, Hash: strings.ToLower(*r.Verification.Hash), Gzip: util.NotEmpty(r.Compression)}, true
}

// useCopies makes a config download copies, see RoleConfig.Copies.
func useCopies(c types.Config, copies map[string]string) {
	for _, r := range resourcesOf(c.Storage.Files...) {
		if remote, found := remoteOf(*r); found && copies[remote.Hash] != "" {
			*r = types.Resource{Source: new(copies[remote.Hash]), Verification: r.Verification}
		}
	}
}

// resourcesOf returns the contents of files, and what they append.
func resourcesOf(files ...types.File) (all []*types.Resource) {
	for i := range files {
		all = append(all, &files[i].Contents)
		for j := range files[i].Append {
			all = append(all, &files[i].Append[j])
		}
	}
	return all
}

// CheckInline returns an error if Ignition could not unpack or verify what a file has in the config itself.
func CheckInline(file types.File) error {
	for _, r := range resourcesOf(file) {
		content, here, err := Content(*r)
		if err == nil && here && r.Verification.Hash != nil {
			err = copyVerified(io.Discard, bytes.NewReader(content), *r.Verification.Hash)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
