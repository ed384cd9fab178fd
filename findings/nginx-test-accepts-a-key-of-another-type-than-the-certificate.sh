#!/usr/bin/env bash
# nginx 1.31.1: `nginx -t` rejects a key that doesn't belong to the certificate only if both are of the same type.
#
# Guess: the test fails with "key values mismatch" for any wrong key, as it does for an RSA certificate with another
# RSA key.
# Seen: with an ECDSA certificate and an RSA key, it prints "test is successful". nginx starts and logs no error, and
# clients get "alert handshake failure". These are the files halfway through a renewal that moves from RSA to ECDSA.
#
# Needs micromamba, openssl and the port 18443. Fails if the behaviour changes.
set -euo pipefail
directory=$(mktemp -d)
master=
trap '[ -z "$master" ] || kill "$master"; rm -rf "$directory"' EXIT
cd "$directory"
micromamba create --yes --quiet --prefix ./env --channel conda-forge nginx=1.31.1 >&2
program=$(find "$directory/env/bin" "$directory/env/sbin" -name nginx 2>/dev/null | tail -1 || true)
nginx=("$program" -p "$directory" -e error.log -c nginx.conf)
"$program" -v

issue() { openssl req -x509 -nodes -subj /CN=site -keyout "$1.key" -out "$1.crt" -newkey "${@:2}" 2>/dev/null; }
issue rsa rsa:2048
issue other-rsa rsa:2048
issue ecdsa ec -pkeyopt ec_paramgen_curve:P-256

configure() {
  cat > nginx.conf <<END
daemon off;
$([ "$(id -u)" != 0 ] || echo "user nobody $(id -gn nobody);")
pid nginx.pid;
error_log error.log;
events {}
http {
  access_log off;
  client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
  server { listen 127.0.0.1:18443 ssl; ssl_certificate $1; ssl_certificate_key $2; }
}
END
}

# expect TEXT COMMAND...: prints the lines of the command's output that contain the text, and fails if there are none.
expect() { { "${@:2}" 2>&1 </dev/null || true; } | grep -F "$1"; }

configure rsa.crt other-rsa.key
expect 'key values mismatch' "${nginx[@]}" -t

configure ecdsa.crt rsa.key
expect 'test is successful' "${nginx[@]}" -t
: > error.log
"${nginx[@]}" &
master=$!
sleep 1
expect 'alert handshake failure' openssl s_client -connect 127.0.0.1:18443
[ ! -s error.log ]
echo 'the error log is empty'
