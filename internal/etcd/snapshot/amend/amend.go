// Package amend reads and changes keys in a snapshot of etcd. After the restore it would be too late: agents obey what they read first.
package amend

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"
)

// Value returns the latest value of a key in the snapshot in a file, or nil if it has none.
func Value(file, key string) (latest []byte, err error) {
	db, err := bbolt.Open(file, 0, &bbolt.Options{ReadOnly: true})
	if err != nil {
		return nil, fmt.Errorf("open the snapshot: %w", err)
	}
	defer db.Close()
	err = db.View(func(tx *bbolt.Tx) error {
		history := tx.Bucket([]byte("key"))
		if history == nil {
			return nil
		}
		return history.ForEach(func(_, value []byte) error {
			var kv mvccpb.KeyValue
			err := proto.Unmarshal(value, &kv)
			if string(kv.Key) == key {
				latest = kv.Value
			}
			return err
		})
	})
	return latest, err
}

// Replace removes all keys that match from the snapshot in a file, and adds the given ones. After an error, the file is useless.
func Replace(file, pattern string, with map[string]string) (err error) {
	old, err := regexp.Compile(pattern)
	if err != nil {
		return err
	}
	f, err := os.OpenFile(file, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	stat, err := f.Stat()
	if err != nil {
		return err
	}
	if err := f.Truncate(stat.Size() - sha256.Size); err != nil { // the database is followed by its hash
		return err
	}
	db, err := bbolt.Open(file, 0, nil)
	if err != nil {
		return fmt.Errorf("open the snapshot: %w", err)
	}
	err = db.Update(func(tx *bbolt.Tx) error { return replace(tx.Bucket([]byte("key")), old.MatchString, with) })
	if err := errors.Join(err, db.Close()); err != nil {
		return fmt.Errorf("change the snapshot: %w", err)
	}
	hash := sha256.New()
	if _, err := io.Copy(hash, f); err != nil {
		return err
	}
	_, err = f.Write(hash.Sum(nil))
	return err
}

// replace changes etcd's history. It has an entry for each change, under its revision and its number in this revision.
func replace(history *bbolt.Bucket, matches func(string) bool, with map[string]string) error {
	if history == nil {
		return errors.New("it has no keys")
	}
	var old [][]byte
	var revision int64 // the next one
	err := history.ForEach(func(change, value []byte) error {
		var kv mvccpb.KeyValue
		err := proto.Unmarshal(value, &kv)
		if revision = int64(binary.BigEndian.Uint64(change)) + 1; matches(string(kv.Key)) {
			old = append(old, slices.Clone(change))
		}
		return err
	})
	for _, change := range old {
		err = errors.Join(err, history.Delete(change))
	}
	for n, key := range slices.Sorted(maps.Keys(with)) {
		change := binary.BigEndian.AppendUint64(append(binary.BigEndian.AppendUint64(nil, uint64(revision)), '_'), uint64(n))
		value, failed := proto.Marshal(&mvccpb.KeyValue{Key: []byte(key), Value: []byte(with[key]), CreateRevision: revision, ModRevision: revision, Version: 1})
		err = errors.Join(err, failed, history.Put(change, value))
	}
	return err
}
