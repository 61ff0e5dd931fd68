package images

import "cmp"

// Standalone returns one image with its Base, under the name that it has in a Set. It needs none of the nodes' programs.
// Without Sources, it is an image that every stack has.
func Standalone(e Extra, packages Packages) (Image, error) {
	set, err := Load(nil, packages)
	if err == nil && e.Sources != nil {
		set, err = set.Including([]Extra{e}, packages)
	}
	if err != nil {
		return Image{}, err
	}

	image := set.image(e.Name)
	image.Base = cmp.Or(image.Base, &set.Base)
	return image, nil
}
