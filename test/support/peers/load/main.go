// The benchmark's load, made with etcd's Go client. Runs one workload and prints its result as JSON.
package main

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"golang.org/x/sys/unix"
)

var (
	workloadName = flag.String("workload", "put", "put, txn, range, serializable-range, range-all, json-range, fill, watch-events or watch-latency")
	endpoints    = flag.String("endpoints", "127.0.0.1:2379", "comma-separated; the connections are spread over them")
	connections  = flag.Int("connections", 1, "connections, in total")
	clients      = flag.Int("clients", 1, "loops that send a request when they have the response to the previous one")
	watchers     = flag.Int("watchers", 0, "watchers, each with its own stream")
	keys         = flag.Int("keys", 10_000, "number of keys")
	valueBytes   = flag.Int("value-bytes", 256, "size of a value")
	warmUp       = flag.Duration("warm-up", 0, "how long to send requests before the measurement")
	duration     = flag.Duration("duration", time.Second, "how long to measure")
	requests     = flag.Int("requests", 0, "measure this many requests instead of a duration")
	newClients   = flag.Int("new-clients", 0, "after the warm-up, connect this many clients at once, and measure until all have had a response")
	pids         = flag.String("pids", "", "comma-separated processes whose processor time is measured")
)

const timeout = 5 * time.Minute

type result struct {
	// What the workload counts: requests, keys, bytes or events.
	Units       int     `json:"units"`
	Seconds     float64 `json:"seconds"`
	P50Ms       float64 `json:"p50Ms"`
	P99Ms       float64 `json:"p99Ms"`
	ServerCPUMs float64 `json:"serverCpuMs"`
}

func main() {
	log.SetFlags(0)
	flag.Parse()
	// The client retries for ever if a server is down.
	time.AfterFunc(*warmUp+*duration+timeout, func() { log.Fatalf("not finished after %v", timeout) })
	ctx := context.Background()
	pool := connect(ctx, *connections)
	work, err := newWorkload(ctx, *workloadName, pool)
	check(err)

	if *newClients > 0 {
		// The load continues until the program exits.
		go run(ctx, work, pool, func(int) bool { return true })
		time.Sleep(*warmUp)
		began := time.Now()
		connect(ctx, *newClients)
		check(json.NewEncoder(os.Stdout).Encode(result{Units: *newClients, Seconds: time.Since(began).Seconds()}))
		return
	}
	if *warmUp > 0 {
		run(ctx, work, pool, during(*warmUp))
	}
	goesOn := during(*duration)
	if *requests > 0 {
		goesOn = func(sequence int) bool { return sequence < *requests }
	}
	began, cpuBefore := time.Now(), serverCPU()
	latencies := run(ctx, work, pool, goesOn)
	elapsed, cpu := time.Since(began), serverCPU()-cpuBefore

	slices.Sort(latencies)
	check(json.NewEncoder(os.Stdout).Encode(result{
		Units:       len(latencies) * work.unitsPerRequest,
		Seconds:     elapsed.Seconds(),
		P50Ms:       milliseconds(latencies[len(latencies)/2]),
		P99Ms:       milliseconds(latencies[len(latencies)*99/100]),
		ServerCPUMs: milliseconds(cpu),
	}))
}

// connect returns a client for each connection, after it has had a response.
func connect(ctx context.Context, count int) []*clientv3.Client {
	urls := strings.Split(*endpoints, ",")
	pool := make([]*clientv3.Client, count)
	var group sync.WaitGroup
	for index := range pool {
		group.Go(func() {
			url := urls[index%len(urls)]
			config := clientv3.Config{Endpoints: []string{url}, Logger: zap.NewNop()}
			if strings.HasPrefix(url, "https://") {
				// The benchmark's servers have throwaway certificates.
				config.TLS = &tls.Config{InsecureSkipVerify: true}
			}
			client, err := clientv3.New(config)
			check(err)
			ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
			defer cancel()
			if _, err := client.Get(ctx, "ready", clientv3.WithSerializable()); err != nil {
				log.Fatalf("%s: %v", url, err)
			}
			pool[index] = client
		})
	}
	group.Wait()
	return pool
}

// during allows requests from now on for this long, and at least one.
func during(duration time.Duration) func(sequence int) bool {
	end := time.Now().Add(duration)
	return func(sequence int) bool { return sequence == 0 || time.Now().Before(end) }
}

// run sends requests from all clients as long as goesOn allows, waits for their effects, and returns their latencies.
func run(ctx context.Context, work workload, pool []*clientv3.Client, goesOn func(sequence int) bool) []time.Duration {
	latencies := make([][]time.Duration, *clients)
	var next atomic.Int64
	var group sync.WaitGroup
	for client := range *clients {
		group.Go(func() {
			// If there are fewer clients than connections, each uses several in turn.
			for connection := client; ; connection += *clients {
				sequence := int(next.Add(1) - 1)
				if !goesOn(sequence) {
					return
				}
				sent := time.Now()
				check(work.request(ctx, pool[connection%len(pool)], sequence))
				latencies[client] = append(latencies[client], time.Since(sent))
			}
		})
	}
	group.Wait()
	if work.wait != nil {
		work.wait()
	}
	return slices.Concat(latencies...)
}

// serverCPU is the processor time of the servers so far. /proc has it only in steps of 10 ms.
func serverCPU() (total time.Duration) {
	for _, text := range strings.FieldsFunc(*pids, func(r rune) bool { return r == ',' }) {
		pid, err := strconv.Atoi(text)
		var now unix.Timespec
		// The clock that clock_getcpuclockid(3) returns on Linux.
		if err := errors.Join(err, unix.ClockGettime(int32(^pid<<3|2), &now)); err != nil {
			check(fmt.Errorf("processor time of process %s: %w", text, err))
		}
		total += time.Duration(now.Nano())
	}
	return total
}

func milliseconds(duration time.Duration) float64 {
	return float64(duration) / float64(time.Millisecond)
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
