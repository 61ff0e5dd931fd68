// Program neighbour is several services. Each route shows one way in which the release of another service can disturb one.
package main

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"sync/atomic"
	"syscall"

	"github.com/jackc/pgx/v5/pgconn"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()

	var lostListener atomic.Bool
	if url := os.Getenv("DATABASE_URL"); url != "" {
		listener := listen(ctx, url)
		go func() {
			log.Print(listener.WaitForNotification(ctx))
			lostListener.Store(true)
		}()
	}

	http.HandleFunc("GET /{$}", func(w http.ResponseWriter, _ *http.Request) {
		name, _ := os.Hostname()
		fmt.Fprint(w, name)
	})
	http.HandleFunc("GET /lost", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, lostListener.Load()) })
	http.HandleFunc("GET /query", queryOnNewConnection)
	http.HandleFunc("GET /stream", stream)
	http.HandleFunc("/document", document)

	go func() { log.Fatal(http.ListenAndServe(":8080", nil)) }()
	<-ctx.Done()
}

// listen opens a connection that is never opened again, as many programs do.
func listen(ctx context.Context, url string) *pgconn.PgConn {
	conn, err := pgconn.Connect(ctx, url)
	if err == nil {
		_, err = conn.Exec(ctx, "LISTEN jobs").ReadAll()
	}
	if err != nil {
		log.Fatal(err)
	}
	return conn
}

func queryOnNewConnection(w http.ResponseWriter, r *http.Request) {
	conn, err := pgconn.Connect(r.Context(), os.Getenv("DATABASE_URL"))
	if err == nil {
		defer conn.Close(r.Context())
		_, err = conn.Exec(r.Context(), "SELECT 1").ReadAll()
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
	}
}

// stream keeps a process of the proxy alive.
func stream(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "text/event-stream")
	if http.NewResponseController(w).Flush() == nil {
		<-r.Context().Done()
	}
}

// document only takes a change together with its own ETag.
func document(w http.ResponseWriter, r *http.Request) {
	const tag = `"v1"`
	if r.Method == http.MethodPut && r.Header.Get("If-Match") != tag {
		w.WriteHeader(http.StatusPreconditionFailed)
		return
	}

	w.Header().Set("ETag", tag)
	w.Header().Set("Content-Type", "application/json")
	fmt.Fprintf(w, "%q", strings.Repeat("some text", 100))
}
