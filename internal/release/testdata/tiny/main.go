// Program tiny links two modules, and is quick to compress.
package main

import (
	_ "golang.org/x/sync/semaphore"
	_ "golang.org/x/sys/cpu"
)

func main() {}
