import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.ClientBuilder;
import io.etcd.jetcd.KV;
import io.etcd.jetcd.KeyValue;
import io.etcd.jetcd.Lease;
import io.etcd.jetcd.Lock;
import io.etcd.jetcd.Watch;
import io.etcd.jetcd.common.exception.CompactedException;
import io.etcd.jetcd.kv.GetResponse;
import io.etcd.jetcd.kv.TxnResponse;
import io.etcd.jetcd.lock.LockResponse;
import io.etcd.jetcd.op.Cmp;
import io.etcd.jetcd.op.CmpTarget;
import io.etcd.jetcd.op.Op;
import io.etcd.jetcd.options.DeleteOption;
import io.etcd.jetcd.options.GetOption;
import io.etcd.jetcd.options.LeaseOption;
import io.etcd.jetcd.options.PutOption;
import io.etcd.jetcd.options.WatchOption;
import io.etcd.jetcd.watch.WatchEvent;
import java.io.File;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;

/** Typical use of jetcd, whose HTTP/2 is Netty's. */
public class JetcdClient {
  static final int TIMEOUT_S = 30;

  public static void main(String[] args) throws Exception {
    try (Client client = connect()) {
      keys(client.getKVClient());
      transactions(client.getKVClient());
      watches(client.getKVClient(), client.getWatchClient());
      leases(client.getKVClient(), client.getLeaseClient());
      locks(client.getLeaseClient(), client.getLockClient(), client.getWatchClient());
    }
  }

  static Client connect() throws Exception {
    ClientBuilder builder = Client.builder().endpoints(System.getenv("STORE_URL"));
    if (System.getenv("CA") != null) {
      builder.authority("127.0.0.1");
      builder.sslContext(ssl -> ssl.trustManager(file("CA")).keyManager(file("CERT"), file("KEY")));
    }
    return builder.build();
  }

  static void keys(KV kv) throws Exception {
    // Together they exceed Netty's flow-control window.
    ByteSequence large = bytes("x".repeat(1_000_000));
    for (String name : List.of("a", "b", "c", "d")) await(kv.put(bytes("/keys/" + name), large));
    GetResponse page = await(kv.get(bytes("/keys/"), GetOption.builder().isPrefix(true).withLimit(3).build()));
    check(List.of(large, large, large), page.getKvs().stream().map(KeyValue::getValue).toList());
    check(4L, page.getCount());
    check(true, page.isMore());

    check(4L, await(kv.delete(bytes("/keys/"), DeleteOption.builder().isPrefix(true).build())).getDeleted());
    check(0L, await(kv.get(bytes("/keys/a"))).getCount());
    GetOption before = GetOption.builder().withRevision(page.getHeader().getRevision()).build();
    check(1L, await(kv.get(bytes("/keys/a"), before)).getCount());
  }

  static void transactions(KV kv) throws Exception {
    await(kv.put(bytes("/txn"), bytes("1")));
    check(true, compareAndSwap(kv, "1", "2").isSucceeded());
    TxnResponse conflict = compareAndSwap(kv, "1", "3");
    check(false, conflict.isSucceeded());
    check(bytes("2"), conflict.getGetResponses().get(0).getKvs().get(0).getValue());
  }

  static TxnResponse compareAndSwap(KV kv, String from, String to) throws Exception {
    ByteSequence key = bytes("/txn");
    return await(
        kv.txn()
            .If(new Cmp(key, Cmp.Op.EQUAL, CmpTarget.value(bytes(from))))
            .Then(Op.put(key, bytes(to), PutOption.DEFAULT))
            .Else(Op.get(key, GetOption.DEFAULT))
            .commit());
  }

  static void watches(KV kv, Watch watch) throws Exception {
    ByteSequence key = bytes("/watched");
    long first = await(kv.put(key, bytes("0"))).getHeader().getRevision();
    WatchOption fromFirst = WatchOption.builder().withRevision(first).build();
    BlockingQueue<WatchEvent> events = new LinkedBlockingQueue<>();
    try (Watch.Watcher watcher = watch.watch(key, fromFirst, response -> events.addAll(response.getEvents()))) {
      for (int i = 1; i < 100; i++) await(kv.put(key, bytes(Integer.toString(i))));
      await(kv.delete(key));
      for (int i = 0; i < 100; i++) check(bytes(Integer.toString(i)), next(events).getKeyValue().getValue());
      check(WatchEvent.EventType.DELETE, next(events).getEventType());
    }

    await(kv.compact(first + 50));
    CompletableFuture<Throwable> error = new CompletableFuture<>();
    try (Watch.Watcher watcher = watch.watch(key, fromFirst, response -> {}, error::complete)) {
      check(first + 50, ((CompactedException) await(error)).getCompactedRevision());
    }
  }

  static void leases(KV kv, Lease lease) throws Exception {
    ByteSequence key = bytes("/session");
    long id = await(lease.grant(60)).getID();
    await(kv.put(key, bytes("x"), PutOption.builder().withLeaseId(id).build()));
    check(60L, await(lease.keepAliveOnce(id)).getTTL());
    check(List.of(key), await(lease.timeToLive(id, LeaseOption.builder().withAttachedKeys().build())).getKeys());
    await(lease.revoke(id));
    check(0L, await(kv.get(key)).getCount());
  }

  static void locks(Lease lease, Lock lock, Watch watch) throws Exception {
    ByteSequence name = bytes("/lock");
    LockResponse first = await(lock.lock(name, await(lease.grant(60)).getID()));
    WatchOption waiters =
        WatchOption.builder().isPrefix(true).withRevision(first.getHeader().getRevision() + 1).build();
    BlockingQueue<WatchEvent> events = new LinkedBlockingQueue<>();
    try (Watch.Watcher watcher = watch.watch(name, waiters, response -> events.addAll(response.getEvents()))) {
      Future<LockResponse> second = lock.lock(name, await(lease.grant(60)).getID());
      ByteSequence waiter = next(events).getKeyValue().getKey();
      check(false, second.isDone());
      await(lock.unlock(first.getKey()));
      check(waiter, await(second).getKey());
    }
  }

  static <T> T await(Future<T> future) throws Exception {
    return future.get(TIMEOUT_S, SECONDS);
  }

  static WatchEvent next(BlockingQueue<WatchEvent> events) throws InterruptedException {
    return Objects.requireNonNull(events.poll(TIMEOUT_S, SECONDS), "no event arrived");
  }

  static void check(Object expected, Object actual) {
    if (!expected.equals(actual)) throw new AssertionError("expected " + expected + ", but got " + actual);
  }

  static ByteSequence bytes(String text) {
    return ByteSequence.from(text, UTF_8);
  }

  static File file(String variable) {
    return new File(System.getenv(variable));
  }
}
