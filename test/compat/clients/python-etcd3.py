"""Typical use of python-etcd3, by a user who may write only below /web/."""

import os

import etcd3
import grpc

HOST, PORT = os.environ["ENDPOINT"].split(":")
# Otherwise locks are keys to which this user has no access.
etcd3.Lock.lock_prefix = "/web/locks/"


def connect(password):
    return etcd3.client(
        host=HOST,
        port=int(PORT),
        ca_cert=os.environ["CA"],
        cert_cert=os.environ["CERT"],
        cert_key=os.environ["KEY"],
        user=os.environ["STORE_USER"],
        password=password,
        timeout=30,
    )


def assert_raises(code, call, *args, **options):
    try:
        call(*args, **options)
    except grpc.RpcError as error:
        assert error.code() == code, error
        return
    raise AssertionError(f"{code} was expected")


assert_raises(grpc.StatusCode.INVALID_ARGUMENT, connect, "wrong")
client = connect(os.environ["STORE_PASSWORD"])

client.put("/web/a", "1")
assert client.get("/web/a")[0] == b"1"
assert client.get("/shared/name")[0] == b"all"
assert_raises(grpc.StatusCode.PERMISSION_DENIED, client.put, "/shared/name", "x")
assert_raises(grpc.StatusCode.PERMISSION_DENIED, lambda: list(client.get_all()))

events, cancel = client.watch_prefix("/web/watched/")
client.put("/web/watched/b", "2")
event = next(events)
assert (event.key, event.value) == (b"/web/watched/b", b"2"), event
cancel()

lease = client.lease(60)
client.put("/web/session", "x", lease=lease)
assert 0 < lease.remaining_ttl <= 60 and lease.keys == [b"/web/session"]
assert lease.refresh()[0].TTL == 60
lease.revoke()
assert client.get("/web/session")[0] is None

first, second = client.lock("job", ttl=60), client.lock("job", ttl=60)
assert first.acquire()
# Don't block: waiting for a lock fails with newer versions of the package tenacity.
assert not second.acquire(timeout=0)
assert first.release()
assert second.acquire() and second.is_acquired()
second.release()


def swap(old, new, key="/web/a"):
    tx = client.transactions
    return client.transaction(
        compare=[tx.value("/web/a") == old],
        success=[tx.put(key, new)],
        failure=[],
    )[0]


assert swap("1", "2") and not swap("1", "3")
assert_raises(grpc.StatusCode.PERMISSION_DENIED, swap, "2", "x", "/other")
