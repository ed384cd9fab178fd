#!/usr/bin/env bash
# etcd 3.6: changing the password of a user that was added with `no_password` succeeds, but gives it no password.
#
# Guess: the change either gives the user a password, or is refused.
# Seen: 3.6.17 answers the change without an error, for which etcdctl prints "Password updated". A login with that
# password then fails with "password was given for no password user". The same change works for an ordinary user.
#
# Needs Go, python3, and the TCP ports 12379 and 12380. Fails if the behaviour changes.
set -euo pipefail
directory=$(mktemp -d)
trap 'rm -rf "$directory"' EXIT
cd "$directory"
export GOTOOLCHAIN=auto
go mod init finding
go get go.etcd.io/etcd/server/v3@v3.6.17 2>/dev/null
go build -trimpath -o etcd go.etcd.io/etcd/server/v3

python3 - <<'END'
import json, subprocess, urllib.error, urllib.request

def call(path, **request):
    with urllib.request.urlopen(f'http://127.0.0.1:12379/v3/auth/{path}', json.dumps(request).encode()) as response:
        return json.load(response)

etcd = subprocess.Popen(
    ['timeout', '60', './etcd', '--listen-client-urls=http://127.0.0.1:12379',
     '--advertise-client-urls=http://127.0.0.1:12379', '--listen-peer-urls=http://127.0.0.1:12380'],
    stderr=subprocess.PIPE, text=True)
try:
    next(line for line in etcd.stderr if 'serving client traffic' in line)
    call('user/add', name='root', password='old')
    call('user/grant', user='root', role='root')
    call('user/add', name='web', options={'no_password': True})
    for name in ('root', 'web'):
        call('user/changepw', name=name, password='new')
    call('enable')
    assert call('authenticate', name='root', password='new')['token']
    try:
        answer = call('authenticate', name='web', password='new')
    except urllib.error.HTTPError as error:
        answer = json.load(error)
    print('login after the change:', answer)
    assert 'password was given for no password user' in answer['message']
finally:
    etcd.terminate()
    etcd.communicate()
END
