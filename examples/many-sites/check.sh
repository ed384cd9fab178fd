#!/usr/bin/env bash
# Has nginx check all sites, without a store or secrets. Arguments are passed to `confetd validate`.
set -euo pipefail
cd "$(dirname "$0")"
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT

# nginx can't check a site without its certificate, so each name in sites/ gets a throwaway one.
openssl ecparam -genkey -name prime256v1 -noout -out "$work/key"
openssl req -x509 -subj /CN=test -key "$work/key" -out "$work/crt"
find sites -type f -exec cat {} + | jq -Rn --rawfile crt "$work/crt" --rawfile key "$work/key" '
  [inputs | capture("certificate:\\W*(?<name>[\\w.-]+)") | select(.name != "none") | {"/certs/\(.name)": ($crt + $key)}]
  | add // {}' >"$work/certs.json"

confetd validate --confdir . --mock sites --mock "$work/certs.json" "$@"
