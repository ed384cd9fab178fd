"""Typical use of etcd3gw, OpenStack's client for the JSON gateway. The argument names the scenario."""

import os
import queue
import sys
from urllib.parse import urlsplit

import etcd3gw
from etcd3gw.watch import Watcher

TIMEOUT_S = 20

url = urlsplit(os.environ["STORE_URL"])
client = etcd3gw.client(
    protocol=url.scheme,
    host=url.hostname,
    port=url.port,
    ca_cert=os.environ.get("CA"),
    cert_cert=os.environ.get("CERT"),
    cert_key=os.environ.get("KEY"),
    timeout=TIMEOUT_S,
)
# Otherwise REQUESTS_CA_BUNDLE takes precedence over ca_cert.
client.session.trust_env = False


def keys():
    assert client.create("/keys/b", "1")
    assert not client.create("/keys/b", "2")
    assert client.replace("/keys/b", "1", "2")
    assert not client.replace("/keys/b", "1", "3")
    client.put("/keys/a", bytes(range(256)))
    found = [(metadata["key"], value) for value, metadata in client.get_prefix("/keys/")]
    assert found == [(b"/keys/a", bytes(range(256))), (b"/keys/b", b"2")], found
    assert client.delete("/keys/a")
    assert not client.delete("/keys/a")
    assert client.delete_prefix("/keys/")
    assert client.get("/keys/b") == []


def leases():
    lease = client.lease(60)
    client.put("/session", "x", lease=lease)
    assert 0 < lease.ttl() <= 60
    assert lease.keys() == [b"/session"]
    assert lease.refresh() == 60
    assert lease.revoke()
    assert client.get("/session") == []
    assert lease.refresh() == -1


def locks():
    first, second = client.lock("job", ttl=60), client.lock("job", ttl=60)
    assert first.acquire() and first.is_acquired()
    assert not second.acquire() and not second.is_acquired()
    assert first.release()
    assert second.acquire() and second.is_acquired()
    assert second.release()


def watches():
    """etcd3gw parses each HTTP chunk as a message, and silently stops watching at one that is only a part."""
    events = queue.Queue()
    watcher = Watcher(client, "/watched", events.put)
    try:
        for value in (b"small", b"large" * 100_000):
            client.put("/watched", value)
            assert events.get(timeout=TIMEOUT_S)["kv"]["value"] == value
        client.delete("/watched")
        assert events.get(timeout=TIMEOUT_S)["type"] == "DELETE"
    finally:
        watcher.stop()


{"keys": keys, "leases": leases, "locks": locks, "watches": watches}[sys.argv[1]]()
