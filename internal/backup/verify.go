package backup

import (
	"context"
	"fmt"
	"io"
)

// Verify reads all files that a restore of a backup needs, and compares them with their descriptions.
func Verify(ctx context.Context, from Reader, info Info) error {
	check := func(i Info, number int) error {
		if err := ctx.Err(); err != nil {
			return err
		}
		return i.Files()[number].Check(FileName(number)+" of backup "+i.Name, func() (io.ReadCloser, error) { return from.Open(ctx, i, number) })
	}
	for number := range info.Files() {
		if err := check(info, number); err != nil {
			return err
		}
	}
	for _, v := range info.Volumes {
		for _, name := range v.Needs {
			part, err := from.Find(ctx, name)
			if _, number := part.Volume(v.Name); number >= 0 {
				err = check(part, number)
			} else if err == nil {
				err = ErrNoFile
			}
			if err != nil {
				return fmt.Errorf("volume %s needs its part in backup %s: %w", v.Name, name, err)
			}
		}
	}
	return nil
}
