package bundle

import (
	"cmp"
	"slices"
	"strings"

	"devctl/api"
	"devctl/images"
)

// Needed returns the images of the services that run, that will, or that may have to run again.
func Needed(now api.Assigned) (refs []string) {
	for _, a := range now.Assignments {
		for word := range strings.FieldsSeq(a.Text) {
			if strings.HasPrefix(word, images.ServicesRepository) {
				refs = append(refs, word)
			}
		}
	}
	for _, s := range slices.Concat(now.Worked, cmp.Or(now.Deployment, &api.Deployment{}).Services) {
		if refs = append(refs, s.Image); s.Copies.Image != "" {
			refs = append(refs, s.Copies.Image)
		}
	}
	return append(refs, now.Kept...)
}
