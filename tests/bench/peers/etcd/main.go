// The calls of runs.py with etcd's mutex: etcd ENDPOINT.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// A session has one place in a mutex's queue, so each holder of a shared name needs its own.
func connect(endpoint string) *concurrency.Session {
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{endpoint}, DialTimeout: 10 * time.Second})
	must(err)
	session, err := concurrency.NewSession(client, concurrency.WithTTL(30))
	must(err)
	return session
}

func pair(session *concurrency.Session, name string) string {
	mutex := concurrency.NewMutex(session, "/"+name)
	begun := time.Now()
	must(mutex.Lock(context.Background()))
	granted := time.Now()
	must(mutex.Unlock(context.Background()))
	return fmt.Sprintln(granted.Sub(begun).Microseconds(), time.Since(granted).Microseconds())
}

func main() {
	var sessions []*concurrency.Session
	var names atomic.Int64
	for orders := bufio.NewScanner(os.Stdin); orders.Scan(); {
		var threads, ms int
		var isShared bool
		_, err := fmt.Sscan(orders.Text(), &threads, &isShared, &ms)
		must(err)
		for len(sessions) == 0 || isShared && len(sessions) < threads {
			sessions = append(sessions, connect(os.Args[1]))
		}
		until := time.Now().Add(time.Duration(ms) * time.Millisecond)
		times := make([]strings.Builder, threads)
		var group sync.WaitGroup
		for thread := range threads {
			group.Go(func() {
				for times[thread].Len() == 0 || time.Now().Before(until) {
					if isShared {
						times[thread].WriteString(pair(sessions[thread], "shared"))
					} else {
						times[thread].WriteString(pair(sessions[0], fmt.Sprint("run-", names.Add(1))))
					}
				}
			})
		}
		group.Wait()
		for thread := range threads {
			fmt.Print(times[thread].String())
		}
		fmt.Println()
	}
}
