package controllertest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
)

// Workers is a group that carries out and records all requests.
type Workers struct {
	Mu     sync.Mutex
	IDs    []string
	Wanted int
	Asked  []string
	Refuse error
}

func (f *Workers) Machines(context.Context) ([]string, int, error) {
	f.Mu.Lock()
	defer f.Mu.Unlock()
	return slices.Clone(f.IDs), f.Wanted, f.Refuse
}

func (f *Workers) Resize(_ context.Context, count int) error {
	f.Mu.Lock()
	defer f.Mu.Unlock()
	f.Wanted, f.Asked = count, append(f.Asked, fmt.Sprintf("resize %d", count))
	return nil
}

func (f *Workers) End(_ context.Context, id string) error {
	f.Mu.Lock()
	defer f.Mu.Unlock()
	if id == "i-stuck" {
		return errors.New("i-stuck is protected")
	}
	f.IDs = slices.DeleteFunc(f.IDs, func(m string) bool { return m == id })
	f.Wanted, f.Asked = f.Wanted-1, append(f.Asked, "end "+id)
	return nil
}
