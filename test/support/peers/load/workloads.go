package main

import (
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"log"
	"net/http"
	"strconv"
	"strings"
	"sync"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/metadata"
)

// Servers allow 128 operations in a transaction.
const putsPerTxn = 100

type request func(ctx context.Context, client *clientv3.Client, sequence int) error

type workload struct {
	request         request
	unitsPerRequest int
	// If not nil, waits for the effects of all requests so far.
	wait func()
}

func newWorkload(ctx context.Context, name string, pool []*clientv3.Client) (workload, error) {
	value := strings.Repeat("v", *valueBytes)
	switch name {
	case "put":
		return workload{request: put(value), unitsPerRequest: 1}, nil
	case "txn":
		return workload{request: compareAndPut(value), unitsPerRequest: 1}, nil
	case "range":
		return workload{request: get(1), unitsPerRequest: 1}, nil
	case "serializable-range":
		return workload{request: get(1, clientv3.WithSerializable()), unitsPerRequest: 1}, nil
	case "range-all":
		return workload{request: getAll(), unitsPerRequest: *keys * *valueBytes}, nil
	case "json-range":
		return workload{request: getAsJSON(), unitsPerRequest: 1}, nil
	case "fill":
		return workload{request: fill(value), unitsPerRequest: putsPerTxn}, nil
	case "watch-events", "watch-latency":
		return watch(ctx, pool, value, name == "watch-latency"), nil
	}
	return workload{}, fmt.Errorf("unknown workload %q", name)
}

func key(sequence int) string {
	return fmt.Sprintf("%08d", sequence%*keys)
}

func put(value string) request {
	return func(ctx context.Context, client *clientv3.Client, sequence int) error {
		_, err := client.Put(ctx, key(sequence), value)
		return err
	}
}

// compareAndPut compares a key's version, puts the key and reads it, like a lock or a counter.
func compareAndPut(value string) request {
	return func(ctx context.Context, client *clientv3.Client, sequence int) error {
		key := key(sequence)
		response, err := client.Txn(ctx).
			If(clientv3.Compare(clientv3.Version(key), ">", 0)).
			Then(clientv3.OpPut(key, value), clientv3.OpGet(key)).
			Commit()
		if err == nil && !response.Succeeded {
			return fmt.Errorf("key %s doesn't exist", key)
		}
		return err
	}
}

// get reads from the key of the sequence number, and fails unless it finds this many keys.
func get(count int, options ...clientv3.OpOption) request {
	return func(ctx context.Context, client *clientv3.Client, sequence int) error {
		response, err := client.Get(ctx, key(sequence), options...)
		if err == nil && len(response.Kvs) != count {
			return fmt.Errorf("read %d keys instead of %d", len(response.Kvs), count)
		}
		return err
	}
}

// getAsJSON makes a serializable read over HTTP/1.1, where each request in progress needs its own connection.
func getAsJSON() request {
	httpClient := http.Client{Transport: &http.Transport{MaxConnsPerHost: *clients, MaxIdleConnsPerHost: *clients}}
	return func(_ context.Context, client *clientv3.Client, sequence int) error {
		url := "http://" + client.Endpoints()[0] + "/v3/kv/range"
		body := fmt.Sprintf(`{"key":%q,"serializable":true}`, base64.StdEncoding.EncodeToString([]byte(key(sequence))))
		response, err := httpClient.Post(url, "application/json", strings.NewReader(body))
		if err != nil {
			return err
		}
		defer response.Body.Close()
		if response.StatusCode != http.StatusOK {
			return fmt.Errorf("%s: %s", url, response.Status)
		}
		_, err = io.Copy(io.Discard, response.Body)
		return err
	}
}

func getAll() request {
	fromKey := get(*keys, clientv3.WithFromKey())
	return func(ctx context.Context, client *clientv3.Client, _ int) error {
		return fromKey(ctx, client, 0)
	}
}

func fill(value string) request {
	return func(ctx context.Context, client *clientv3.Client, sequence int) error {
		puts := make([]clientv3.Op, putsPerTxn)
		for index := range puts {
			puts[index] = clientv3.OpPut(key(sequence*putsPerTxn+index), value)
		}
		_, err := client.Txn(ctx).Then(puts...).Commit()
		return err
	}
}

// watch puts a key that all watchers watch. With waitsForEach, a request lasts until all of them have its event.
func watch(ctx context.Context, pool []*clientv3.Client, value string, waitsForEach bool) workload {
	const watched = "watched"
	var undelivered sync.WaitGroup
	for index := range *watchers {
		// A client's watches share a stream unless their metadata differ.
		ctx := metadata.AppendToOutgoingContext(ctx, "watcher", strconv.Itoa(index))
		responses := pool[index%len(pool)].Watch(ctx, watched, clientv3.WithCreatedNotify())
		if created := <-responses; !created.Created {
			log.Fatalf("a watch wasn't created: %v", created.Err())
		}
		go func() {
			for response := range responses {
				check(response.Err())
				undelivered.Add(-len(response.Events))
			}
			log.Fatal("a watch ended")
		}()
	}
	request := func(ctx context.Context, client *clientv3.Client, _ int) error {
		undelivered.Add(*watchers)
		if _, err := client.Put(ctx, watched, value); err != nil {
			return err
		}
		if waitsForEach {
			undelivered.Wait()
		}
		return nil
	}
	return workload{request: request, unitsPerRequest: *watchers, wait: undelivered.Wait}
}
