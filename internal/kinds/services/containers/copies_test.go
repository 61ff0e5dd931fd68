package containers

import (
	"testing"

	"devctl/api"
)

func TestCopiesOfOperators(t *testing.T) {
	t.Parallel()
	const image = "localhost/devctl-services/web.files:1"
	for name, c := range map[string]api.Copies{
		"":                      {Image: image, Mounts: map[string]int{"/etc/web": 1}},
		"no image":              {Mounts: map[string]int{"/etc/web": 1}},
		"words in the image":    {Image: image + " x"},
		"options in the target": {Image: image, Mounts: map[string]int{"/etc/web:rw": 1}},
		"a new archive":         {Image: image, Archive: "${secret:other}"},
	} {
		safe := safeCopies(api.Service{Copies: c}, nil)
		if safe != (name == "") {
			t.Errorf("%s: safe: %v", name, safe)
		}
	}
}
