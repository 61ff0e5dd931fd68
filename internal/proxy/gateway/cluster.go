package gateway

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"strconv"
	"sync/atomic"

	"devctl/internal/base/dial"
)

// tlsHandshake is the first byte from a client that uses TLS.
const tlsHandshake = 0x16

// translator passes the connections of Redis Cluster's clients on, and gives them addresses that they can reach.
type translator struct {
	addresses          addresses
	toClient, toServer *tls.Config // nil if the stack has no TLS
}

func newTranslator(s Setup) (translator, error) {
	t := translator{addresses: s.Route().TCP}
	if s.CA == "" {
		return t, nil
	}
	own, err := tls.X509KeyPair([]byte(s.Certificate.Cert), []byte(s.Certificate.Key))
	if err != nil {
		return t, fmt.Errorf("read the gateway's certificate: %w", err)
	}
	t.toClient = &tls.Config{Certificates: []tls.Certificate{own}}
	t.toServer = &tls.Config{RootCAs: x509.NewCertPool()}
	t.toServer.RootCAs.AppendCertsFromPEM([]byte(s.CA))
	return t, nil
}

// serve uses TLS towards the stack exactly if the client does, so the stack still decides whether it is required.
func (t translator) serve(ctx context.Context, p Port, accepted bufferedConn) {
	first, err := accepted.reader.Peek(1)
	if err != nil {
		return
	}

	var client net.Conn = accepted
	var encryption *tls.Config
	if first[0] == tlsHandshake && t.toClient != nil {
		client = tls.Server(accepted, t.toClient)
		encryption = t.toServer
	}
	defer client.Close()

	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	server, err := dial.TLS(ctx, p.Address.String(), encryption)
	if err != nil {
		return
	}
	defer server.Close()

	t.pass(client, server)
}

// pass returns when the server has no more replies. Users' values stay as they are, even if they look like a topology.
func (t translator) pass(client, server net.Conn) {
	var asked atomic.Int64 // requests for the topology that have no reply yet
	go func() {
		copyValues(server, client, func(request []byte) []byte {
			if topologyRequest.Match(request) {
				asked.Add(1)
			}
			return request
		})
		_ = closeWrite(server)
	}()

	copyValues(client, server, func(reply []byte) []byte {
		if reply[0] == '-' {
			return t.addresses.inRedirect(reply)
		}
		if asked.Load() == 0 {
			return reply
		}
		translated := t.addresses.inTopology(reply)
		if !bytes.Equal(translated, reply) {
			asked.Add(-1)
		}
		return translated
	})
}

// copyValues copies values of Redis' protocol until either side fails.
func copyValues(to io.Writer, from io.Reader, change func(value []byte) []byte) {
	r := bufio.NewReader(from)
	w := bufio.NewWriter(to)
	defer w.Flush()
	for {
		value, err := readValue(r)
		if err == nil {
			_, err = w.Write(change(value))
		}
		if err == nil && r.Buffered() == 0 {
			err = w.Flush()
		}
		if err != nil {
			return
		}
	}
}

// readValue returns the bytes of one value in RESP2 or RESP3, or of an inline command.
func readValue(r *bufio.Reader) ([]byte, error) {
	var value bytes.Buffer
	for missing := int64(1); missing > 0; missing-- {
		line, err := r.ReadBytes('\n')
		if err != nil {
			return nil, err
		}
		value.Write(line)

		size, err := strconv.ParseInt(string(bytes.TrimSpace(line[1:])), 10, 32)
		if err != nil || size < 0 {
			continue
		}
		switch line[0] {
		case '*', '~', '>':
			missing += size
		case '%', '|':
			missing += 2 * size
		case '$', '=', '!':
			if _, err := io.CopyN(&value, r, size+2); err != nil {
				return nil, err
			}
		}
	}
	return value.Bytes(), nil
}
