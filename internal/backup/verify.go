package backup

import (
	"context"
	"fmt"
	"io"
)

// Verify reads all files that a restore of a backup needs, and compares them with their descriptions.
func Verify(ctx context.Context, from Reader, info Info) error {
	for _, p := range info.Parts() {
		if err := VerifyPart(ctx, from, info, p); err != nil {
			return err
		}
	}
	return nil
}

// VerifyPart is Verify for one part.
func VerifyPart(ctx context.Context, from Reader, info Info, p Part) error {
	return eachFile(ctx, from, info, p, func(in Info, number int) error {
		return in.Files()[number].Check(describeFile(p, in, number), func() (io.ReadCloser, error) { return from.Open(ctx, in, number) })
	})
}

// CheckSizes fails unless a place has all files that a restore of a part needs, with their sizes.
func CheckSizes(ctx context.Context, place Place, info Info, p Part) error {
	return eachFile(ctx, place, info, p, func(in Info, number int) error {
		if err := place.CheckSize(ctx, in, number); err != nil {
			return fmt.Errorf("find %s: %w", describeFile(p, in, number), err)
		}
		return nil
	})
}

func describeFile(p Part, in Info, number int) string {
	return fmt.Sprintf("the %s in backup %s (%s)", p, in.Name, FileName(number))
}

// finder reads descriptions.
type finder interface {
	Find(ctx context.Context, name string) (Info, error)
}

// eachFile calls use for each file that a restore of a part needs. Those of a volume are also in earlier backups.
func eachFile(ctx context.Context, from finder, info Info, p Part, use func(in Info, number int) error) error {
	visit := func(in Info, number int) error {
		if err := ctx.Err(); err != nil {
			return err
		}
		return use(in, number)
	}
	for _, number := range info.FilesOf(p) {
		if err := visit(info, number); err != nil {
			return err
		}
	}
	if p.Kind != VolumePart {
		return nil
	}

	v, _ := info.Volume(p.Name)
	for _, name := range v.Needs {
		part, err := from.Find(ctx, name)
		if _, number := part.Volume(v.Name); number >= 0 {
			err = visit(part, number)
		} else if err == nil {
			err = ErrNoFile
		}
		if err != nil {
			return fmt.Errorf("volume %s needs its part in backup %s: %w", v.Name, name, err)
		}
	}
	return nil
}
