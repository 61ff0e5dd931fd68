// Program pooled takes orders through a pool of connections. Like node-postgres, it drops a connection that the server
// has closed, but never tests one, and never repeats a query. It counts the orders in Redis, with the defaults of go-redis.
package main

import (
	"context"
	"crypto/tls"
	"errors"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/redis/go-redis/v9"
)

// pool has a place for each connection. An empty one is nil.
type pool chan *pgx.Conn

func (p pool) exec(sql, argument string) (err error) {
	ctx := context.Background()
	conn := <-p
	defer func() { p <- conn }()
	if conn == nil || isClosed(conn) {
		if conn, err = pgx.Connect(ctx, os.Getenv("DATABASE_URL")); err != nil {
			return err
		}
	}
	_, err = conn.Exec(ctx, sql, argument)
	return err
}

// isClosed only reads if something has already arrived. A short time limit would not do: on a busy machine, it can end
// before the read begins.
func isClosed(conn *pgx.Conn) bool {
	if !conn.IsClosed() && hasInput(conn.PgConn().Conn()) {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		_, _ = conn.WaitForNotification(ctx)
	}
	return conn.IsClosed()
}

// hasInput reports whether a read would return at once, with data or with an error.
func hasInput(conn net.Conn) bool {
	if encrypted, ok := conn.(*tls.Conn); ok {
		conn = encrypted.NetConn()
	}
	socket, err := conn.(syscall.Conn).SyscallConn()
	if err != nil {
		return true
	}
	var peeked error
	err = socket.Control(func(fd uintptr) {
		_, _, peeked = syscall.Recvfrom(int(fd), make([]byte, 1), syscall.MSG_PEEK|syscall.MSG_DONTWAIT)
	})
	return err != nil || !errors.Is(peeked, syscall.EAGAIN)
}

func main() {
	connections := make(pool, 3)
	for range cap(connections) {
		connections <- nil
	}
	options, err := redis.ParseURL(os.Getenv("REDIS_URL"))
	if err != nil {
		log.Fatal(err)
	}
	cache := redis.NewClient(options)
	http.HandleFunc("POST /", func(w http.ResponseWriter, r *http.Request) {
		err := connections.exec("INSERT INTO orders (item) VALUES ($1)", r.FormValue("item"))
		if err == nil {
			err = cache.Incr(context.Background(), "orders").Err()
		}
		if err != nil {
			log.Print(err)
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	})
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	server := &http.Server{Addr: ":8080"}
	go func() { log.Print(server.ListenAndServe()) }()
	<-ctx.Done()
	log.Print(server.Shutdown(context.Background()))
}
