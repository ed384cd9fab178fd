"""Typical use of python-etcd. The arguments are the members' ports; the client connects to the first."""

import sys
import threading

import etcd

HOSTS = tuple(("127.0.0.1", int(port)) for port in sys.argv[1:])


def connect():
    return etcd.Client(host=HOSTS, allow_reconnect=True)


def assert_raises(error, call, *args, **options):
    try:
        call(*args, **options)
    except error as raised:
        return raised.payload
    raise AssertionError(f"{error.__name__} was expected")


client = connect()
assert len(client.machines) == len(client.members) == len(HOSTS)

# Reading and writing
TEXT = "ä & = + %\n"
assert client.write("/app/name", TEXT).newKey
assert client.read("/app/name").value == TEXT
assert assert_raises(etcd.EtcdKeyNotFound, client.read, "/app/none")["cause"] == "/app/none"
assert_raises(etcd.EtcdAlreadyExist, client.write, "/app/name", "x", prevExist=False)
assert_raises(etcd.EtcdCompareFailed, client.test_and_set, "/app/name", "x", "y")
assert_raises(etcd.EtcdNotFile, client.delete, "/app")
name = client.read("/app/name")
name.value = "new"
assert client.update(name).value == "new"
client.write("/app/hosts/a", 1)
client.write("/app/hosts/b", 2)
leaves = client.read("/app", recursive=True).leaves
assert [(leaf.key, leaf.value) for leaf in leaves] == [
    ("/app/hosts/a", "1"),
    ("/app/hosts/b", "2"),
    ("/app/name", "new"),
]

# TTLs, and waiting for a change
started = client.write("/app/session", "x", ttl=60)
assert 0 < client.read("/app/session").ttl <= 60
client.refresh("/app/session", ttl=1)
assert client.watch("/app/session", index=started.modifiedIndex + 1, timeout=30).action == "expire"
assert_raises(etcd.EtcdWatchTimedOut, client.watch, "/app/name", timeout=0.1)

# Locks
first, second = etcd.Lock(client, "job"), etcd.Lock(connect(), "job")
assert first.acquire(lock_ttl=60)
assert not second.acquire(blocking=False, lock_ttl=60)
threading.Timer(0.2, first.release).start()
assert second.acquire(lock_ttl=60) and second.is_acquired
second.release()

# Watching while the member that this client is connected to stops
index = client.read("/app/name").etcd_index
print("following", flush=True)
events = client.eternal_watch("/log", index=index + 1, recursive=True)
for number, event in enumerate(events):
    assert event.value == str(number), event
    print("received", event.value, flush=True)
    if number == 4:
        break
