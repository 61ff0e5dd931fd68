package main

import (
	"fmt"
	"log"
	"net/http"
	"os"
)

// With METRICS, the service has metrics at that address. One of them has a name of devctl.
func init() {
	if address := os.Getenv("METRICS"); address != "" && len(os.Args) == 1 {
		go func() {
			log.Fatal(http.ListenAndServe(address, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				fmt.Fprint(w, "orders_total 7\ndevctl_etcd_quorum 1\n")
			})))
		}()
	}
}
