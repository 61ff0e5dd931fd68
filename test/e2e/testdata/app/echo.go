package main

import (
	"io"
	"log"
	"net"
	"os"
)

// With the variable ECHO, the service also repeats what it gets at this address, after its colour. With TCP, it answers when the
// client has stopped sending.
func init() {
	address, colour := os.Getenv("ECHO"), os.Getenv("COLOUR")+" "
	if address == "" || len(os.Args) > 1 {
		return
	}
	udp, err := net.ListenPacket("udp", address)
	if err != nil {
		log.Fatal(err)
	}
	tcp, err := net.Listen("tcp", address)
	if err != nil {
		log.Fatal(err)
	}
	go func() {
		for buffer := make([]byte, 1<<16); ; {
			if n, from, err := udp.ReadFrom(buffer); err == nil {
				_, _ = udp.WriteTo(append([]byte(colour), buffer[:n]...), from)
			}
		}
	}()
	go func() {
		for {
			if conn, err := tcp.Accept(); err == nil {
				go func() {
					defer conn.Close()
					text, _ := io.ReadAll(conn)
					_, _ = conn.Write(append([]byte(colour), text...))
				}()
			}
		}
	}()
}
