// Package tunnel gives devctl a port on the loopback address of Docker's machine, which may be a virtual one. Its far end
// runs there in a container, and all connections share that container's standard input and output.
package tunnel

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"

	"github.com/hashicorp/yamux"

	"devctl/internal/base/duplex"
)

// Line connects the two ends.
type Line struct {
	io.Reader
	io.WriteCloser
}

func settings() *yamux.Config {
	config := yamux.DefaultConfig()
	config.LogOutput = io.Discard
	config.EnableKeepAlive = false // Docker closes the line when devctl ends
	config.MaxStreamWindowSize = 4 << 20
	return config
}

// Serve is the far end. It opens the port, and passes its connections on until the line closes.
func Serve(line Line) error {
	session, err := yamux.Client(line, settings())
	if err != nil {
		return err
	}
	defer session.Close()

	port, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return fmt.Errorf("open a port: %w", err)
	}
	go func() {
		<-session.CloseChan()
		port.Close()
	}()

	greeting, err := session.Open()
	if err != nil {
		return fmt.Errorf("report the port: %w", err)
	}
	_, err = io.WriteString(greeting, port.Addr().String())
	if err = errors.Join(err, greeting.Close()); err != nil {
		return fmt.Errorf("report the port: %w", err)
	}

	for {
		conn, err := port.Accept()
		if session.IsClosed() {
			return nil
		}
		if err != nil {
			return fmt.Errorf("accept a connection: %w", err)
		}
		stream, err := session.Open()
		if err != nil {
			return fmt.Errorf("pass a connection on: %w", err)
		}
		go duplex.Join(context.Background(), conn, stream)
	}
}

// Listen is devctl's end. It returns the connections to the far end's port, and its address. Closing the listener closes the line.
func Listen(line Line) (_ net.Listener, address string, _ error) {
	session, err := yamux.Server(line, settings())
	if err != nil {
		return nil, "", err
	}

	greeting, err := session.Accept()
	if err != nil {
		return nil, "", errors.Join(err, session.Close())
	}
	text, err := io.ReadAll(greeting)
	if err != nil {
		return nil, "", errors.Join(err, session.Close())
	}
	return session, string(text), nil
}
