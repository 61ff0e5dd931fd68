package kind

import (
	"context"
	"encoding/json"
	"fmt"

	"devctl/api"
)

// Key is a key in etcd that only controllers may use. Its value is a T, as JSON.
type Key[T any] string

// Backups contains the status of backups, and of the controllers' snapshots of etcd.
const Backups Key[api.BackupStatus] = api.KeyRoot + "backups"

// EnvironmentsKey contains the environments. Controllers write it together with the secrets of their services.
const EnvironmentsKey = api.KeyRoot + "environments"

// Decoder is a Key of any type.
type Decoder interface {
	fmt.Stringer
	// Decode sets the key's value in v. Without a text, it sets the zero value.
	Decode(v Values, text []byte) error
}

// Store changes the text of a key, which is nil for a missing or deleted key. Others may change it at the same time, so change may be called
// more than once. An error from change ends the attempt.
type Store func(ctx context.Context, key string, change func(text []byte) ([]byte, error)) error

// Put sets the text of a key, whatever it was. nil deletes the key.
func (s Store) Put(ctx context.Context, key string, text []byte) error {
	return s(ctx, key, func([]byte) ([]byte, error) { return text, nil })
}

func (k Key[T]) String() string { return string(k) }

// In returns the key's value, or the zero value if there is none.
func (k Key[T]) In(v Values) T {
	value, _ := v[string(k)].(T)
	return value
}

// Set sets the key's value. It does not store it.
func (k Key[T]) Set(v Values, value T) { v[string(k)] = value }

// Decode implements Decoder.
func (k Key[T]) Decode(v Values, text []byte) error {
	value, err := k.parse(text)
	k.Set(v, value)
	return err
}

// Update changes the stored value. See Store.
func (k Key[T]) Update(ctx context.Context, store Store, change func(*T) error) error {
	return store(ctx, string(k), func(text []byte) ([]byte, error) {
		value, err := k.parse(text)
		if err != nil {
			return nil, err
		}
		if err := change(&value); err != nil {
			return nil, err
		}
		return json.Marshal(value)
	})
}

// Change is Update for a change that cannot fail.
func (k Key[T]) Change(ctx context.Context, store Store, change func(*T)) error {
	return k.Update(ctx, store, func(value *T) error {
		change(value)
		return nil
	})
}

func (k Key[T]) parse(text []byte) (value T, err error) {
	if text == nil {
		return value, nil
	}
	if err := json.Unmarshal(text, &value); err != nil {
		return value, fmt.Errorf("decode %s: %w", k, err)
	}
	return value, nil
}

// Values are the decoded values of the keepers' keys.
type Values map[string]any

// Part is a value that belongs into a larger one. Controllers complete api.StackFacts, api.Scaled and api.Status.
type Part[Whole any] interface{ AddTo(*Whole) }

// Complete returns whole with its parts among the values.
func Complete[Whole any](whole Whole, v Values) Whole {
	for _, value := range v {
		if part, is := value.(Part[Whole]); is {
			part.AddTo(&whole)
		}
	}
	return whole
}
