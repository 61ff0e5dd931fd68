// Program shop is the app of docs/start.md. It takes orders, and keeps them in the PostgreSQL at DATABASE_URL.
package main

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/jackc/pgx/v5"
)

// The lock lets several instances start at the same time.
const schema = `SELECT pg_advisory_xact_lock(1);
CREATE TABLE IF NOT EXISTS orders (id serial PRIMARY KEY, item text NOT NULL)`

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := serve(ctx); err != nil {
		log.Fatal(err)
	}
}

// serve answers requests until ctx ends, and lets current ones finish.
func serve(ctx context.Context) error {
	err := withDatabase(ctx, func(db *pgx.Conn) error {
		_, err := db.Exec(ctx, schema)
		return err
	})
	if err != nil {
		return err
	}
	http.Handle("GET /", handler(listOrders))
	http.Handle("POST /", handler(addOrder))
	server := &http.Server{Addr: ":8080"}
	failed := make(chan error, 1)
	go func() { failed <- server.ListenAndServe() }()
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
		return server.Shutdown(context.WithoutCancel(ctx))
	}
}

// withDatabase opens a new connection each time, so it needs no code to reconnect after a failover.
func withDatabase(ctx context.Context, use func(db *pgx.Conn) error) error {
	db, err := pgx.Connect(ctx, os.Getenv("DATABASE_URL"))
	if err != nil {
		return err
	}
	defer db.Close(ctx)
	return use(db)
}

type handler func(w http.ResponseWriter, r *http.Request, db *pgx.Conn) error

func (h handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	if err := withDatabase(r.Context(), func(db *pgx.Conn) error { return h(w, r, db) }); err != nil {
		log.Print(err)
		http.Error(w, "The database is not available.", http.StatusServiceUnavailable)
	}
}

func listOrders(w http.ResponseWriter, r *http.Request, db *pgx.Conn) error {
	var items []string
	if err := db.QueryRow(r.Context(), "SELECT array_agg(item ORDER BY id) FROM orders").Scan(&items); err != nil {
		return err
	}
	fmt.Fprintf(w, "%s Orders: %s\n", os.Getenv("GREETING"), strings.Join(items, ", "))
	return nil
}

func addOrder(w http.ResponseWriter, r *http.Request, db *pgx.Conn) error {
	item := r.FormValue("item")
	if _, err := db.Exec(r.Context(), "INSERT INTO orders (item) VALUES ($1)", item); err != nil {
		return err
	}
	log.Printf("new order: %q", item)
	return listOrders(w, r, db)
}
