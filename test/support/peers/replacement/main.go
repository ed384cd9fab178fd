// Writes, reads and watches with etcd's Go client while the members of the cluster are replaced.
//
// Every member must have the key "first".
// The argument has the first endpoints, and each line of standard input the next ones, separated by commas. After an
// empty line, the program prints a report as JSON.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	writers        = 8
	watchers       = 6
	requestTimeout = 5 * time.Second
)

type report struct {
	mutex  sync.Mutex
	Writes int `json:"writes"`
	// Requests that have failed.
	Errors []string `json:"errors"`
	// Broken guarantees.
	Violations []string `json:"violations"`
}

func (r *report) add(list *[]string, format string, args ...any) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	*list = append(*list, fmt.Sprintf(format, args...))
}

// write puts a key, and reads the one that has been there from the start, from any member's own copy.
func write(client *clientv3.Client, key string, r *report) {
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	if _, err := client.Put(ctx, key, "x"); err != nil {
		r.add(&r.Errors, "put: %v", err)
		return
	}
	if response, err := client.Get(ctx, "first", clientv3.WithSerializable()); err != nil {
		r.add(&r.Errors, "get: %v", err)
	} else if response.Count == 0 {
		r.add(&r.Violations, "member %x lacks the first key", response.Header.MemberId)
	}
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.Writes++
}

// watch expects one event for each revision from next on, up to that of the key "last". Each watcher has a
// stream of its own, so they are spread over the members.
func watch(ctx context.Context, client *clientv3.Client, next int64, r *report) {
	for response := range clientv3.NewWatcher(client).Watch(ctx, "", clientv3.WithPrefix(), clientv3.WithRev(next)) {
		for _, event := range response.Events {
			if event.Kv.ModRevision != next {
				r.add(&r.Violations, "an event of revision %d instead of %d", event.Kv.ModRevision, next)
			}
			if string(event.Kv.Key) == "last" {
				return
			}
			next = event.Kv.ModRevision + 1
		}
	}
	r.add(&r.Violations, "a watch has ended before revision %d", next)
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Output(2, err.Error())
		os.Exit(1)
	}
	return value
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), 80*time.Second)
	defer cancel()
	client := must(clientv3.New(clientv3.Config{Endpoints: strings.Split(os.Args[1], ",")}))
	defer client.Close()
	r := &report{Errors: []string{}, Violations: []string{}}
	first := must(client.Get(ctx, "first")).Header.Revision

	var watching, writing sync.WaitGroup
	for range watchers {
		watching.Add(1)
		go func() {
			defer watching.Done()
			watch(ctx, client, first, r)
		}()
	}
	running, stop := context.WithCancel(ctx)
	for number := range writers {
		writing.Add(1)
		go func() {
			defer writing.Done()
			for running.Err() == nil {
				write(client, strconv.Itoa(number), r)
			}
		}()
	}

	fmt.Println("running")
	for input := bufio.NewScanner(os.Stdin); input.Scan() && input.Text() != ""; {
		client.SetEndpoints(strings.Split(input.Text(), ",")...)
	}
	stop()
	writing.Wait()
	must(client.Put(ctx, "last", "x"))
	watching.Wait()
	fmt.Println(string(must(json.Marshal(r))))
}
