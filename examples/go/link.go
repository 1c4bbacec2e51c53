// Sends the worker's commands as CloudEvents, and reads their results and its grants.

package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"log"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

const resendEvery = 2 * time.Second

var prefix = os.Getenv("LEASE_TOPIC_PREFIX")

type fields = map[string]any

// A message is a grant or a result.
type message struct {
	Lease, Token, Outcome string
	Fence, Generation     int64
	ClaimID               string `json:"claim_id"`
	Payload               json.RawMessage
	Command               struct{ Source, ID string }
	Original              struct{ Outcome string }
}

type link struct {
	kafka           *kgo.Client
	holder, source  string
	grants, results chan message
	lastFence       int64 // of the latest grant; only read uses it
}

// connect finds the ends of the topics before anything is claimed, so that no grant is missed.
func connect() *link {
	brokers := kgo.SeedBrokers(strings.Split(os.Getenv("LEASE_BROKERS"), ",")...)
	admin := must(kadm.NewOptClient(brokers))
	defer admin.Close()
	ends := must(admin.ListEndOffsets(context.Background(), prefix+"lease.grants", prefix+"lease.results"))
	must(ends, ends.Error())
	holder := "go-" + rand.Text() // a restarted process is a new holder
	l := &link{kafka: must(kgo.NewClient(brokers, kgo.ConsumePartitions(ends.KOffsets()))),
		holder: holder, source: "/workers/" + holder, grants: make(chan message, 64), results: make(chan message, 64)}
	go l.read()
	return l
}

func (l *link) read() {
	for {
		fetches := l.kafka.PollFetches(context.Background())
		fetches.EachError(func(topic string, _ int32, err error) { log.Printf("reading %s: %v", topic, err) })
		fetches.EachRecord(l.take)
	}
}

func (l *link) take(record *kgo.Record) {
	var m message
	if json.Unmarshal(record.Value, &m) != nil || m.Command.Source != l.source {
		return // a checkpoint, or another process's
	}
	queue := l.results
	if record.Topic == prefix+"lease.grants" {
		if m.Fence <= l.lastFence {
			return // a duplicate, which would count as a second item
		}
		l.lastFence, queue = m.Fence, l.grants
	}
	select {
	case queue <- m:
	default: // a dropped result is asked for again, and a dropped grant expires
	}
}

// ask resends a command under one id until its result arrives, and returns the outcome.
func (l *link) ask(command, subject string, data fields, until time.Time) string {
	id, topic := rand.Text(), kind+".events"
	if command == "renew" {
		topic = "lease.renewals"
	}
	event := must(json.Marshal(fields{"specversion": "1.0", "id": id, "source": l.source,
		"type": kind + "." + command, "subject": subject, "data": data}))
	ctx, cancel := context.WithDeadline(context.Background(), until)
	defer cancel()
	for resend := time.After(0); ; {
		select {
		case <-ctx.Done():
			return "unanswered"
		case <-resend:
			resend = time.After(resendEvery)
			record := kgo.Record{Topic: prefix + topic, Key: []byte(subject), Value: event,
				Headers: []kgo.RecordHeader{{Key: "content-type", Value: []byte("application/cloudevents+json")}}}
			l.kafka.Produce(ctx, &record, func(_ *kgo.Record, err error) {
				if err != nil && ctx.Err() == nil {
					log.Printf("sending to %s: %v", topic, err)
				}
			})
		case result := <-l.results:
			if result.Command.ID != id {
				continue
			}
			if result.Outcome == "duplicate" {
				return result.Original.Outcome
			}
			return result.Outcome
		}
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
