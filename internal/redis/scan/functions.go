package scan

import (
	"context"
	"fmt"
	"strings"

	"devctl/internal/backup/rdb"
)

// readFunctions gives the sink each library once. The primaries of a cluster usually have the same ones.
func (s Source) readFunctions(ctx context.Context, primaries []string, to Sink) error {
	seen := map[string]bool{}
	for _, address := range primaries {
		codes, err := s.libraries(ctx, address, to)
		if err != nil {
			return fmt.Errorf("read the functions of %s: %w", address, err)
		}
		for _, code := range codes {
			if seen[code] {
				continue
			}
			seen[code] = true
			if err := to.Add(rdb.Entry{Payload: rdb.Library(code)}); err != nil {
				return err
			}
		}
	}
	return nil
}

// libraries returns the code of each library of a server.
func (s Source) libraries(ctx context.Context, address string, to Sink) (codes []string, err error) {
	c, disconnect := s.connect(ctx, address, 0)
	defer disconnect()
	list, err := c.Do(ctx, "FUNCTION", "LIST", "WITHCODE").Slice()
	if unavailable(err) {
		// Functions came with Redis 7.0, like this field.
		if strings.Contains(err.Error(), "NOPERM") || strings.Contains(c.Info(ctx, "memory").Val(), "number_of_functions:") {
			to.Note("The source does not list its functions. If it has some, load them with FUNCTION LOAD.")
		}
		return nil, nil
	}
	if err != nil {
		return nil, err
	}

	var p parser
	for _, library := range list {
		codes = append(codes, p.text(p.fields(library)["library_code"]))
	}
	return codes, p.err
}
