package api

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"testing"
)

func TestPack(t *testing.T) {
	t.Parallel()
	large := strings.Repeat("x", minShared)
	files := []File{{Path: "/large", Content: large}, {Path: "/small", Content: "y"}, {Path: "/empty"}}
	want := Assigned{Assignments: slices.Repeat([]Assignment{{Files: files, Shared: Share(files)}}, 3)}
	packed := want
	packed.Pack()
	text, _ := json.Marshal(packed)
	if copies := strings.Count(string(text), large); copies != 1 || want.Assignments[0].Files[0].Content != large {
		t.Fatalf("there are %d copies of the file, or the original has lost it", copies)
	}
	if _, missing := (Contents{}).Fill(packed.Assignments[0]); !slices.Equal(missing, []string{HashOf(large)}) {
		t.Errorf("without contents, %v are missing", missing)
	}
	var got Assigned
	if err := json.Unmarshal(text, &got); err != nil {
		t.Fatal(err)
	}
	if got.Unpack(); !reflect.DeepEqual(got, want) {
		t.Error("the assignments have changed")
	}
}
