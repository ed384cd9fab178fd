#!/usr/bin/env bash
# Prometheus 2.42: a reload that replaces a failing remote_write takes twice the flush deadline.
#
# Guess: --storage.remote.flush-deadline, "how long to wait flushing sample on shutdown or config reload", bounds it.
# Seen in 2.42.0: Prometheus waits that long for the samples, and then as long again for the metadata. With a deadline of
# 5 s, the reload takes 10 s; with the default, two minutes.
#
# Needs Debian 12, curl, Python 3, and the TCP ports 19090 and 19091. Fails if the behaviour changes.
set -euo pipefail
directory=$(mktemp -d)
trap 'kill -KILL $(jobs -p) 2>/dev/null; wait 2>/dev/null; rm -rf "$directory"' EXIT
cd "$directory"
apt-get download --quiet 'prometheus=2.42.*' >&2 2>/dev/null
dpkg --extract prometheus_*.deb package
package/usr/bin/prometheus --version 2>&1 | sed -n 1p

python3 - <<'END' 2>/dev/null &
import http.server

class Unavailable(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.send_error(503)

http.server.ThreadingHTTPServer(("127.0.0.1", 19091), Unavailable).serve_forever()
END
configure() {
  cat >prometheus.yml <<END
global: { scrape_interval: 1s }
scrape_configs: [{ job_name: self, static_configs: [{ targets: ["127.0.0.1:19090"] }] }]
remote_write:
  - url: http://127.0.0.1:19091/$1
    queue_config: { batch_send_deadline: 1s, min_backoff: 500ms }
    metadata_config: { send_interval: 1s }
END
}
configure first
package/usr/bin/prometheus --web.listen-address=127.0.0.1:19090 --web.enable-lifecycle \
  --storage.tsdb.path=data --config.file=prometheus.yml --storage.remote.flush-deadline=5s 2>log &
has_retried() {
  curl -s --noproxy '*' http://127.0.0.1:19090/metrics | grep -E "^prometheus_remote_storage_$1_retried_total.* [1-9]" >/dev/null
}
for _ in $(seq 60); do has_retried samples && has_retried metadata && break || sleep 1; done

configure second
seconds=$(curl -fsS --noproxy '*' -X POST -w '%{time_total}' http://127.0.0.1:19090/-/reload)
echo "flush deadline: 5 s; reload: $seconds s"
grep -oE 'Failed to flush [a-z ]+' log
[ "${seconds%.*}" -ge 10 ]
