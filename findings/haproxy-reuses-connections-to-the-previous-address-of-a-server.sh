#!/usr/bin/env bash
# HAProxy 2.6.12: after `set server … addr`, new requests can still go to the previous address.
#
# Guess: once the command has succeeded, every new request goes to the new address, as it does in 3.0.11.
# Seen: HAProxy closes only the connections that are idle at that moment. One that is busy returns to the pool, and
# later requests reuse it.
#
# Needs Debian 12 with its package lists, the libraries that its haproxy depends on, and python3. Fails if the behaviour
# changes.
set -euo pipefail
directory=$(mktemp -d)
trap 'rm -rf "$directory"' EXIT
cd "$directory"
apt-get download -qq 'haproxy=2.6.12-*' 2>/dev/null
dpkg-deb -x haproxy_*.deb package
package/usr/sbin/haproxy -v | grep -F 'version 2.6.12'

python3 - <<'END'
import http.server, os, socket, subprocess, threading, time

arrived, release = threading.Event(), threading.Event()

def upstream(name):
    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = 'HTTP/1.1'
        def log_message(self, *_): pass
        def do_GET(self):
            arrived.set()
            release.wait()
            self.wfile.write(b'HTTP/1.1 200 OK\r\ncontent-length: 3\r\n\r\n' + name)
    server = http.server.ThreadingHTTPServer(('127.0.0.1', 0), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server.server_port

def send(path, text):
    client = socket.socket(socket.AF_UNIX)
    client.connect(path)
    client.sendall(text.encode())
    return client.makefile()

old, new = upstream(b'old'), upstream(b'new')
with open('haproxy.cfg', 'w') as file:
    file.write(f'''global
  nbthread 1
  stats socket unix@admin.sock level admin
listen web
  mode http
  timeout client 30s
  timeout connect 30s
  timeout server 30s
  bind unix@web.sock
  http-reuse always
  server a 127.0.0.1:{old}
''')
haproxy = subprocess.Popen(['package/usr/sbin/haproxy', '-f', 'haproxy.cfg'])
try:
    for _ in range(300):
        if not os.path.exists('web.sock'): time.sleep(0.1)
    request = 'GET / HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n'
    busy = send('web.sock', request)
    assert arrived.wait(30)
    response = send('admin.sock', f'set server web/a addr 127.0.0.1 port {new}\n').read().strip()
    print(response)
    assert 'port changed' in response
    release.set()
    busy.read()
    answers = [send('web.sock', request).read()[-3:] for _ in range(5)]
    print('the next requests go to:', *answers)
    assert answers == ['old'] * 5
finally:
    haproxy.kill()
END
