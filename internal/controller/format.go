package controller

import (
	"context"
	"encoding/json"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"devctl/api"
	"devctl/internal/base/version"
)

const etcdData = "the stack's data in etcd"

// checkFormat refuses keys that a newer controller has converted. stored is what etcd has at api.FormatKey.
func checkFormat(stored []*mvccpb.KeyValue) error {
	var found int
	if err := decodeOne(stored, &found); err != nil {
		return err
	}
	return version.CheckFormat(etcdData, found, version.KeysFormat)
}

// markFormat stores the format of the keys. If they have a newer one, it fails, so that another controller leads.
func (l *leader) markFormat(ctx context.Context) error {
	return update(ctx, l.etcd, api.FormatKey, func(stored *int) error {
		found := *stored
		*stored = version.KeysFormat
		return version.CheckFormat(etcdData, found, version.KeysFormat)
	}, l.elected)
}

// encode returns the JSON of a value that the controllers have made, or have stored before.
func encode(value any) string {
	text, err := json.Marshal(value)
	if err != nil {
		panic("controller: stored values are plain data: " + err.Error())
	}
	return string(text)
}
