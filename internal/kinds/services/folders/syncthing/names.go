package syncthing

import (
	"strings"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// Syncthing takes each file whose name starts like this for one of its temporary files.
const (
	tempPrefix        = ".syncthing."
	windowsTempPrefix = "~syncthing~"
)

// ignored is the content of .stignore. Syncthing would copy the content of such a folder, but not the folder.
const ignored = tempPrefix + "*/*\n" + windowsTempPrefix + "*/*\n"

// Skips reports whether Syncthing leaves out a relative path because of a name in it.
func Skips(path string) bool {
	return !utf8.ValidString(path) || !norm.NFC.IsNormalString(path) ||
		strings.Contains("/"+path, "/"+tempPrefix) || strings.Contains("/"+path, "/"+windowsTempPrefix)
}

// TempName returns the name of a temporary file in Syncthing's own form.
func TempName(name string) string { return tempPrefix + name + ".tmp" }

// IsTemp reports whether a name has this form.
func IsTemp(name string) bool {
	return strings.HasPrefix(name, tempPrefix) && strings.HasSuffix(name, ".tmp")
}

// isNameError reports whether an error of a scan is about a name that Syncthing skips.
func isNameError(text string) bool {
	return strings.Contains(text, "item is not in UTF8") || strings.Contains(text, "item is not in the correct UTF8")
}
