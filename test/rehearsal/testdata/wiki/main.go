// Program wiki keeps a page in PostgreSQL and an upload in a folder. PUT changes them, and each answer names its instance.
package main

import (
	"io"
	"log"
	"net/http"
	"os"

	"github.com/jackc/pgx/v5"
)

const upload = "/data/upload"

func main() {
	name, _ := os.Hostname()
	serve := func(path string, use func(r *http.Request, text []byte) ([]byte, error)) {
		http.HandleFunc(path, func(w http.ResponseWriter, r *http.Request) {
			text, err := io.ReadAll(r.Body)
			if err == nil {
				text, err = use(r, text)
			}
			if w.Header().Set("Instance", name); err != nil {
				http.Error(w, err.Error(), http.StatusInternalServerError)
				return
			}
			_, _ = w.Write(text)
		})
	}
	serve("/page", page)
	serve("/upload", func(r *http.Request, text []byte) ([]byte, error) {
		switch r.Method {
		case http.MethodPut:
			return text, os.WriteFile(upload, text, 0o600)
		case http.MethodDelete:
			return nil, os.Remove(upload)
		}
		return os.ReadFile(upload)
	})
	log.Fatal(http.ListenAndServe(":8080", nil))
}

// page reads with an update, which only a primary accepts.
func page(r *http.Request, text []byte) ([]byte, error) {
	ctx := r.Context()
	db, err := pgx.Connect(ctx, os.Getenv("DATABASE_URL"))
	if err != nil {
		return nil, err
	}
	defer db.Close(ctx)
	if r.Method == http.MethodPut {
		if _, err := db.Exec(ctx, "CREATE TABLE IF NOT EXISTS page AS SELECT ''::bytea AS body"); err != nil {
			return nil, err
		}
	}
	err = db.QueryRow(ctx, "UPDATE page SET body = coalesce(nullif($1, ''::bytea), body) RETURNING body", text).Scan(&text)
	return text, err
}
