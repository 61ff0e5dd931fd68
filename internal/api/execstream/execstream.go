// Package execstream is api.ExecProtocol. Each message is a byte with its type, four with its length, and its data.
package execstream

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"sync"
)

// Type is the type of a message.
type Type byte

// The types. The controller sends Prepare to the node, and then only passes messages on.
const (
	Prepare  Type = iota // a Command
	Resize               // a Size; the first one starts the command
	Stdin                // bytes
	StdinEnd             // nothing
	Stdout               // bytes; the node also sends it empty, to find a lost client
	Stderr               // bytes
	Exit                 // the exit code
)

// Command is what a node runs as root.
type Command struct {
	Argv     []string `json:"argv"`
	Env      []string `json:"env,omitempty"`
	Terminal bool     `json:"terminal,omitempty"`
	Cancel   []string `json:"cancel,omitempty"` // runs if the client leaves first
}

// Size is that of a terminal, in characters.
type Size struct{ Width, Height uint }

// maxData is more than the arguments of a program can have.
const maxData = 4 << 20

// Conn sends and receives messages. Several goroutines may send.
type Conn struct {
	stream  io.ReadWriter
	sending sync.Mutex
}

// New returns the messages of a connection.
func New(stream io.ReadWriter) *Conn { return &Conn{stream: stream} }

// Send sends one message.
func (c *Conn) Send(t Type, data []byte) error {
	head := binary.BigEndian.AppendUint32([]byte{byte(t)}, uint32(len(data)))
	c.sending.Lock()
	defer c.sending.Unlock()
	_, err := c.stream.Write(append(head, data...))
	return err
}

// SendJSON sends a message with a value.
func (c *Conn) SendJSON(t Type, value any) error {
	data, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return c.Send(t, data)
}

// Receive returns the next message.
func (c *Conn) Receive() (Type, []byte, error) {
	var head [5]byte
	if _, err := io.ReadFull(c.stream, head[:]); err != nil {
		return 0, nil, err
	}
	size := binary.BigEndian.Uint32(head[1:])
	if size > maxData {
		return 0, nil, fmt.Errorf("a message has %d bytes, must have at most %d", size, maxData)
	}
	data := make([]byte, size)
	_, err := io.ReadFull(c.stream, data)
	return Type(head[0]), data, err
}

// Expect decodes the next message, which must have this type.
func (c *Conn) Expect(want Type, value any) error {
	got, data, err := c.Receive()
	if err != nil {
		return err
	}
	if got != want {
		return fmt.Errorf("a message has the type %d, want %d", got, want)
	}
	return json.Unmarshal(data, value)
}

// Writer returns one of the command's streams.
func (c *Conn) Writer(t Type) io.Writer { return writer{c, t} }

type writer struct {
	conn *Conn
	t    Type
}

func (w writer) Write(p []byte) (n int, err error) {
	for piece := range slices.Chunk(p, 32<<10) {
		if err := w.conn.Send(w.t, piece); err != nil {
			return n, err
		}
		n += len(piece)
	}
	return n, nil
}

// Upgrade switches the connection of a request to a protocol. Clients send nothing before the answer.
func Upgrade(w http.ResponseWriter, protocol string) (net.Conn, error) {
	w.Header().Set("Connection", "Upgrade")
	w.Header().Set("Upgrade", protocol)
	answer := http.Response{StatusCode: http.StatusSwitchingProtocols, ProtoMajor: 1, ProtoMinor: 1, Header: w.Header()}
	// Take the connection first. Until then the server reads it too, and could take the client's first byte.
	conn, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return nil, err
	}
	if err := answer.Write(conn); err != nil {
		_ = conn.Close()
		return nil, err
	}
	return conn, nil
}
