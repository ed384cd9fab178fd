#!/usr/bin/env bash
# HAProxy 2.6: a server whose weight is raised from 0 doesn't take over queued requests, unlike one that is enabled.
#
# Guess: both commands put a server into service, so either way it takes the request that waits in the backend's queue.
# Seen: after `state ready` it does. After `weight 1`, the request stays queued. The backup server that it was waiting
# for no longer serves the queue either, so it gets a 503 at `timeout queue`, while both servers are idle.
#
# Needs Debian 12 with the libraries of haproxy, Python 3, and the TCP port 18992. Fails if the behaviour changes.
set -euo pipefail
directory=$(mktemp -d)
trap 'rm -rf "$directory"' EXIT
cd "$directory"
apt-get download --quiet 'haproxy=2.6.*' >&2 2>/dev/null
dpkg --extract haproxy_*.deb package
package/usr/sbin/haproxy -v | sed -n 1p

python3 - <<'END'
import http.server, os, socket, subprocess, threading, time

class Slow(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        time.sleep(2)
        self.send_response(204)
        self.end_headers()
    def log_message(self, *_):
        pass

upstream = http.server.ThreadingHTTPServer(('127.0.0.1', 18992), Slow)
threading.Thread(target=upstream.serve_forever, daemon=True).start()

def send(path, text):
    connection = socket.socket(socket.AF_UNIX)
    connection.connect(path)
    connection.sendall(text.encode())
    return connection.makefile()

def status_of_queued_request(keywords, command):
    with open('haproxy.cfg', 'w') as file:
        file.write(f'''global
  stats socket {os.getcwd()}/admin level admin
listen web
  mode http
  bind unix@{os.getcwd()}/front
  timeout connect 5s
  timeout client 9s
  timeout server 9s
  timeout queue 5s
  balance random
  server spare 127.0.0.1:18992 maxconn 1 backup
  server main 127.0.0.1:18992 maxconn 9 {keywords}
''')
    haproxy = subprocess.Popen(['package/usr/sbin/haproxy', '-q', '-f', 'haproxy.cfg'])
    try:
        time.sleep(1)
        responses = []
        for _ in range(2):
            responses.append(send('front', 'GET / HTTP/1.0\r\n\r\n'))
            time.sleep(0.3)
        send('admin', f'set server web/main {command}\n').read()
        return responses[1].readline().split()[1]
    finally:
        haproxy.terminate()
        haproxy.wait()

enabled = status_of_queued_request('disabled', 'state ready')
weighted = status_of_queued_request('weight 0', 'weight 1')
print(f'status of the queued request: {enabled} after "state ready", {weighted} after "weight 1"')
assert (enabled, weighted) == ('204', '503')
END
