package main

import (
	"fmt"
	"net/http"
	"strconv"
)

// /say?text=TEXT&times=N prints lines.
func init() {
	http.HandleFunc("/say", func(_ http.ResponseWriter, r *http.Request) {
		times, _ := strconv.Atoi(r.FormValue("times"))
		for n := range max(1, times) {
			fmt.Println(r.FormValue("text"), n)
		}
	})
	http.HandleFunc("/broken", func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusInternalServerError)
	})
}
