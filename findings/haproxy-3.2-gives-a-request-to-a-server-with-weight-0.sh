#!/usr/bin/env bash
# HAProxy 3.2: a server with the weight 0 gets a new request, without any persistence.
#
# Guess: after `set server … weight 0`, a request that finds all other servers at their `maxconn` waits for one of them.
# Seen: if the server has left maintenance earlier, while the backend was idle, it gets the first such request.
#
# Needs Debian 12 or newer, and Python 3. Downloads Debian's package of HAProxy 3.2. Fails if the behaviour changes.
set -euo pipefail
haproxy=$("$(dirname "$0")/../test/support/peers/haproxy.sh" 3.2)
directory=$(mktemp -d)
trap 'rm -rf "$directory"' EXIT
cd "$directory"
"$haproxy" -v | sed -n 1p

python3 - "$haproxy" <<'END'
import socket, subprocess, sys, time

upstream = socket.create_server(('127.0.0.1', 0))
port = upstream.getsockname()[1]

def send(path, text):
    connection = socket.socket(socket.AF_UNIX)
    connection.connect(path)
    connection.sendall(text.encode())
    return connection.makefile()

def requests_of_drained_server(keywords):
    with open('haproxy.cfg', 'w') as file:
        file.write(f'''global
  maxconn 100
  stats socket unix@admin level admin
listen web
  mode http
  bind unix@front
  balance roundrobin
  server busy 127.0.0.1:{port} maxconn 1
  server drained 127.0.0.1:{port} maxconn 1 {keywords}
''')
    haproxy = subprocess.Popen([sys.argv[1], '-q', '-f', 'haproxy.cfg'])
    try:
        time.sleep(2)
        send('admin', 'set server web/drained state ready; set server web/drained weight 0\n').read()
        clients = [send('front', 'GET / HTTP/1.0\r\n\r\n') for _ in range(2)]
        time.sleep(1)
        return next(row for row in send('admin', 'show stat\n') if row.startswith('web,drained,')).split(',')[4]
    finally:
        haproxy.terminate()
        haproxy.wait()

plain, enabled = requests_of_drained_server(''), requests_of_drained_server('disabled')
print(f'requests at weight 0: {plain} normally, {enabled} if the server was once in maintenance')
assert (plain, enabled) == ('0', '1')
END
