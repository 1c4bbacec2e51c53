// A pool worker on a stock Kafka library. It takes items of the kind "delivery", one at a time, and posts their
// payloads to a URL. docs/basics/workers.md explains its rules; link.go sends its commands.
//
//	LEASE_BROKERS=localhost:9092 go run . -url http://localhost:8080/
package main

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"log"
	"maps"
	"net/http"
	"net/url"
	"os/signal"
	"strings"
	"syscall"
	"time"
)

const (
	kind       = "delivery"
	claimEvery = 5 * time.Second  // a claim waits twice as long, so a dead worker's demand soon ends
	workLimit  = 20 * time.Second // work that hangs must not keep its lease, or delay a shutdown for long
	grantDelay = 2 * time.Second  // how long a stopping worker waits for a grant that is on its way
	answerWait = 30 * time.Second
)

var (
	target = flag.String("url", "http://localhost:8080/", "where to post the payloads")
	ttl    = flag.Duration("ttl", 30*time.Second, "how long a lease lasts without renewal")
)

type worker struct {
	*link
	credit, refresh int
}

// deliver is the work. The receiver must check the fence and the key: a process can be paused after any check of its own.
func deliver(ctx context.Context, item message) error {
	request, err := http.NewRequestWithContext(ctx, "POST", *target, bytes.NewReader(item.Payload))
	if err != nil {
		return err
	}
	name := strings.ReplaceAll(url.QueryEscape(item.Lease), "+", "%20")
	key := kind + "/" + name
	if item.Generation > 1 {
		key += fmt.Sprint("#", item.Generation)
	}
	request.Header = http.Header{"Content-Type": {"application/json"}, "Lease-Item": {name}, "Idempotency-Key": {key},
		"Lease-Fence": {fmt.Sprint(item.Fence)}, "Lease-Claim": {item.ClaimID}}
	response, err := http.DefaultTransport.RoundTrip(request) // follows no redirect
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode/100 != 2 {
		return fmt.Errorf("the receiver answered %s", response.Status)
	}
	return nil
}

// send sends a holder's command for an item, and returns its outcome.
func (w *worker) send(command string, item message, more fields, until time.Time) string {
	data := fields{"holder": w.holder, "fence": item.Fence, "claim_id": item.ClaimID, "token": item.Token}
	maps.Copy(data, more)
	return w.ask(command, item.Lease, data, until)
}

func (w *worker) end(command string, item message, more fields) {
	log.Printf("%s %s: %s", command, item.Lease, w.send(command, item, more, time.Now().Add(answerWait)))
}

// renew returns the new deadline. It counts from the sending, because the answer may have been long on its way.
func (w *worker) renew(item message, until time.Time) (deadline time.Time, isHeld bool) {
	deadline = time.Now().Add(*ttl - *ttl/10)
	isRenewed := w.send("renew", item, fields{"ttl_ms": ttl.Milliseconds()}, until) == "renewed"
	return deadline, isRenewed && time.Now().Before(deadline)
}

func (w *worker) handle(item message) {
	// The grant may have come at any time since the claim, so only a renewal tells how long it lasts.
	deadline, isHeld := w.renew(item, time.Now().Add(*ttl))
	ctx, cancel := context.WithTimeout(context.Background(), workLimit)
	defer cancel()
	done := make(chan error, 1)
	if isHeld {
		go func() { done <- deliver(ctx, item) }()
	}
	for isHeld {
		select {
		case err := <-done:
			if err == nil {
				w.end("finish", item, nil)
			} else {
				w.end("fail", item, fields{"reason": err.Error()})
			}
			return
		case <-time.After(min(*ttl/3, time.Until(deadline))):
			deadline, isHeld = w.renew(item, deadline)
		}
	}
	log.Printf("lost %s", item.Lease)
}

func (w *worker) claim(wait time.Duration) string {
	w.refresh++
	data := fields{"credit_total": w.credit, "refresh": w.refresh, "wait_ms": wait.Milliseconds(), "ttl_ms": ttl.Milliseconds()}
	return w.ask("claim", w.holder, data, time.Now().Add(claimEvery))
}

// next asks for one more item, and waits for it. It returns false if the worker is to stop.
func (w *worker) next(stop context.Context) (message, bool) {
	w.credit++
	for empties := 0; stop.Err() == nil; {
		switch outcome := w.claim(2 * claimEvery); outcome {
		case "malformed":
			log.Fatal("the claim is malformed; is -ttl above the kind's maximum?")
		case "empty": // the credit is used: a grant is on its way or, the second time, was lost
			if empties++; empties == 2 {
				w.credit, empties = w.credit+1, 0
			}
		}
		select {
		case item := <-w.grants:
			if stop.Err() == nil {
				return item, true
			}
			w.end("release", item, nil)
		case <-stop.Done():
		case <-time.After(claimEvery):
		}
	}
	// A claim outlives its process. Withdraw it, and return an item that was granted meanwhile.
	w.claim(0)
	select {
	case item := <-w.grants:
		w.end("release", item, nil)
	case <-time.After(grantDelay):
	}
	return message{}, false
}

func main() {
	flag.Parse()
	stop, cancel := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer cancel()
	w := worker{link: connect()}
	for stop.Err() == nil {
		if item, isGranted := w.next(stop); isGranted {
			w.handle(item)
		}
	}
}
