// Program pooled takes orders through a pool of connections. Like node-postgres, it drops a connection that the server
// has closed, but never tests one, and never repeats a query.
package main

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"
)

// pool has a place for each connection. An empty one is nil.
type pool chan *pgx.Conn

func (p pool) query(sql string, args ...any) (answer string, err error) {
	ctx := context.Background()
	conn := <-p
	defer func() { p <- conn }()
	if conn == nil || isClosed(conn) {
		if conn, err = pgx.Connect(ctx, os.Getenv("DATABASE_URL")); err != nil {
			return "", err
		}
	}
	err = conn.QueryRow(ctx, sql, args...).Scan(&answer)
	return answer, err
}

// isClosed only reads what has already arrived.
func isClosed(conn *pgx.Conn) bool {
	ctx, cancel := context.WithTimeout(context.Background(), time.Millisecond)
	defer cancel()
	_, _ = conn.WaitForNotification(ctx)
	return conn.IsClosed()
}

func main() {
	connections := make(pool, 3)
	for range cap(connections) {
		connections <- nil
	}
	answer := func(w http.ResponseWriter, sql string, args ...any) {
		text, err := connections.query(sql, args...)
		if err != nil {
			log.Print(err)
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		fmt.Fprintln(w, text)
	}
	http.HandleFunc("POST /", func(w http.ResponseWriter, r *http.Request) {
		answer(w, "INSERT INTO orders (item) VALUES ($1) RETURNING item", r.FormValue("item"))
	})
	http.HandleFunc("GET /", func(w http.ResponseWriter, _ *http.Request) {
		answer(w, "SELECT coalesce(string_agg(item, ' '), '') FROM orders")
	})
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	server := &http.Server{Addr: ":8080"}
	go func() { log.Print(server.ListenAndServe()) }()
	<-ctx.Done()
	log.Print(server.Shutdown(context.Background()))
}
