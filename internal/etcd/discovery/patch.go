package discovery

import (
	"encoding/json"
	"strings"

	"devctl/api"
)

// patch turns one version of a shared file into the next. Each node needs all routes, and a deployment changes few.
type patch struct {
	Base   string  `json:"base"` // the hash of the older version
	Pieces []piece `json:"pieces"`
}

// piece is a range of bytes in the older version, followed by new text.
type piece struct {
	Start int    `json:"start,omitempty"`
	End   int    `json:"end,omitempty"`
	Text  string `json:"text,omitempty"`
}

// EncodePatch returns the value of PatchKey for a shared file that replaces base. It returns false if the patch would
// save little.
func EncodePatch(base, content string) (value string, useful bool) {
	text, _ := json.Marshal(patch{api.HashOf(base), piecesOf(base, content)}) // it is plain data
	if len(text) > len(content)/4 {
		return "", false
	}
	return EncodeContent(string(text)), true
}

// piecesOf compares lines in linear time. Its result need not be the shortest.
func piecesOf(base, content string) (out []piece) {
	starts, at := map[string]int{}, 0
	for line := range strings.Lines(base) {
		starts[line] = at
		at += len(line)
	}
	var last piece
	var added strings.Builder
	finish := func() {
		last.Text = added.String()
		out = append(out, last)
		added.Reset()
	}
	for line := range strings.Lines(content) {
		if added.Len() == 0 && strings.HasPrefix(base[last.End:], line) {
			last.End += len(line)
		} else if start, found := starts[line]; found {
			finish()
			last = piece{Start: start, End: start + len(line)}
		} else {
			added.WriteString(line)
		}
	}
	finish()
	return out
}

// applyPatch returns the content with a hash, and whether the patch leads to it from one of the known contents.
func applyPatch(text string, known api.Contents, hash string) (string, bool) {
	var p patch
	if json.Unmarshal([]byte(text), &p) != nil {
		return "", false
	}
	base := known[p.Base]
	var content strings.Builder
	content.Grow(len(base) + len(text))
	for _, one := range p.Pieces {
		if one.Start < 0 || one.Start > one.End || one.End > len(base) {
			return "", false
		}
		content.WriteString(base[one.Start:one.End])
		content.WriteString(one.Text)
	}
	return content.String(), api.HashOf(content.String()) == hash
}
