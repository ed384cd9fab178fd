// Typical use of etcd's Go client, by a user who may write only below /web/.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

func connect(password string) (*clientv3.Client, error) {
	files := transport.TLSInfo{
		TrustedCAFile: os.Getenv("CA"),
		CertFile:      os.Getenv("CERT"),
		KeyFile:       os.Getenv("KEY"),
	}
	tls, err := files.ClientConfig()
	if err != nil {
		return nil, err
	}
	return clientv3.New(clientv3.Config{
		Endpoints:   []string{"https://" + os.Getenv("ENDPOINT")},
		TLS:         tls,
		Username:    os.Getenv("STORE_USER"),
		Password:    password,
		DialTimeout: 30 * time.Second,
	})
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Output(2, err.Error())
		os.Exit(1)
	}
	return value
}

func expect(condition bool, description string) {
	if !condition {
		log.Output(2, "expected "+description)
		os.Exit(1)
	}
}

func expectDenied(err error) {
	if !errors.Is(err, rpctypes.ErrPermissionDenied) {
		log.Output(2, fmt.Sprintf("expected that permission is denied, not: %v", err))
		os.Exit(1)
	}
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), 80*time.Second)
	defer cancel()
	_, err := connect("wrong")
	expect(errors.Is(err, rpctypes.ErrAuthFailed), "a rejected password")
	client := must(connect(os.Getenv("STORE_PASSWORD")))
	defer client.Close()

	must(client.Put(ctx, "/web/a", "1"))
	expect(string(must(client.Get(ctx, "/web/a")).Kvs[0].Value) == "1", "the value")
	expect(string(must(client.Get(ctx, "/shared/name")).Kvs[0].Value) == "all", "the shared value")
	_, err = client.Put(ctx, "/shared/name", "x")
	expectDenied(err)
	_, err = client.Get(ctx, "", clientv3.WithPrefix())
	expectDenied(err)

	watcher := client.Watch(ctx, "/web/watched/", clientv3.WithPrefix(), clientv3.WithCreatedNotify())
	expect((<-watcher).Created, "a watch")
	must(client.Put(ctx, "/web/watched/b", "2"))
	expect(string((<-watcher).Events[0].Kv.Value) == "2", "an event")
	expect((<-client.Watch(ctx, "/other")).Canceled, "a rejected watch")

	lease := must(client.Grant(ctx, 60)).ID
	must(client.Put(ctx, "/web/session", "x", clientv3.WithLease(lease)))
	expect(must(client.KeepAliveOnce(ctx, lease)).TTL == 60, "a renewed lease")
	must(client.Revoke(ctx, lease))
	expect(must(client.Get(ctx, "/web/session")).Count == 0, "no key without its lease")

	session, other := must(concurrency.NewSession(client)), must(concurrency.NewSession(client))
	mutex, rival := concurrency.NewMutex(session, "/web/lock"), concurrency.NewMutex(other, "/web/lock")
	must(0, mutex.Lock(ctx))
	expect(errors.Is(rival.TryLock(ctx), concurrency.ErrLocked), "a lock")
	must(0, mutex.Unlock(ctx))
	must(0, rival.Lock(ctx))
	must(0, other.Close())

	swap := func(key, from, to string) (*clientv3.TxnResponse, error) {
		return client.Txn(ctx).If(clientv3.Compare(clientv3.Value("/web/a"), "=", from)).Then(clientv3.OpPut(key, to)).Commit()
	}
	expect(must(swap("/web/a", "1", "2")).Succeeded && !must(swap("/web/a", "1", "3")).Succeeded, "one change")
	_, err = swap("/other", "2", "x")
	expectDenied(err)

	fmt.Println("waiting for a restart")
	must(bufio.NewReader(os.Stdin).ReadString('\n'))
	must(client.Put(ctx, "/web/watched/c", "3"))
	expect(string((<-watcher).Events[0].Kv.Value) == "3", "an event after the restart")
}
