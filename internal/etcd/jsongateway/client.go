package jsongateway

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// DeleteIf deletes a key if it has a value, through the bridge at address (host:port).
func (a Account) DeleteIf(ctx context.Context, address, key, value string) error {
	txn := &pb.TxnRequest{
		Compare: []*pb.Compare{{Key: []byte(key), Target: pb.Compare_VALUE, TargetUnion: &pb.Compare_Value{Value: []byte(value)}}},
		Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: &pb.DeleteRangeRequest{Key: []byte(key)}}}},
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+address+"/v3/kv/txn", strings.NewReader(encode(txn)))
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", a.token())
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return fmt.Errorf("delete %s: %w", key, err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		answer, _ := io.ReadAll(resp.Body) // it only explains the error
		return fmt.Errorf("delete %s: %s", key, strings.TrimSpace(string(answer)))
	}
	return nil
}
