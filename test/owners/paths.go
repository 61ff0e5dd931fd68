package main

import (
	"path"
	"slices"
	"strings"
)

// isManual reports whether a file is documentation. scripts/test leaves the same files out of its hash.
func isManual(file string) bool {
	if strings.HasPrefix(file, "docs/") {
		return path.Ext(file) == ".md" || path.Ext(file) == ".png"
	}
	return path.Dir(file) == "." && path.Ext(file) == ".md"
}

// folderOf returns the folder of a file. Test data belongs to the folder that has it.
func folderOf(file string) string {
	folder, _, _ := strings.Cut(path.Dir(file), "/testdata")
	return folder
}

func isTestFile(file string) bool {
	return strings.HasSuffix(file, "_test.go") || strings.Contains(file, "/testdata/")
}

func matches(pattern, file string) bool {
	folder := folderOf(file)
	if top, hasAll := strings.CutSuffix(pattern, "/..."); hasAll {
		return folder == top || strings.HasPrefix(folder, top+"/")
	}
	named, _ := path.Match(pattern, file) // a test checks that each pattern matches a file
	return named || pattern == folder
}

// ownerOf returns the owner with the longest pattern that matches a file.
func ownerOf(file string) (best owner, found bool) {
	longest := 0
	for _, o := range owners {
		for pattern := range strings.FieldsSeq(o.paths) {
			if length := len(strings.TrimSuffix(pattern, "/...")); length > longest && matches(pattern, file) {
				best = o
				longest = length
			}
		}
	}
	return best, longest > 0
}

// areas returns the names of all areas, in the table's order.
func areas() (names []string) {
	for _, o := range owners {
		names = append(names, o.area)
	}
	return slices.Compact(names)
}
