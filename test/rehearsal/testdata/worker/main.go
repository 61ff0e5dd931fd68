// Program worker always has a job, which it finishes after SIGTERM. The job needs PostgreSQL, and the service at the URL in $NEEDS.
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

// jobTime is longer than a singleton lives without etcd, and than the other service needs to stop.
const jobTime = 15 * time.Second

func main() {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGTERM)
	log.Print("working")
	<-signals

	time.Sleep(jobTime)
	if err := finish(context.Background()); err != nil {
		log.Fatal("the job has failed: ", err)
	}
	log.Print("the job is done")
}

func finish(ctx context.Context) error {
	resp, err := (&http.Client{Timeout: 10 * time.Second}).Get(os.Getenv("NEEDS"))
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("the other service says %s", resp.Status)
	}

	db, err := pgx.Connect(ctx, os.Getenv("DATABASE_URL"))
	if err != nil {
		return err
	}
	defer db.Close(ctx)
	_, err = db.Exec(ctx, "CREATE TEMPORARY TABLE job ()") // only a primary can
	return err
}
