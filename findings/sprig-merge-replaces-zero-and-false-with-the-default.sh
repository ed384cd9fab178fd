#!/usr/bin/env bash
# Sprig 3.3.0: `merge SETTINGS DEFAULTS` gives precedence to the first map only for values that aren't empty.
#
# Guess: a field that the settings have stays as it is, and the defaults only add the missing ones.
# Seen: a weight of 0 and a flag that is false are replaced by the defaults, so a server that was drained and disabled
# is rendered with weight 1 and enabled. Other values of the same fields are kept.
#
# Needs Go. Fails if the behaviour changes.
set -euo pipefail
directory=$(mktemp -d)
trap 'rm -rf "$directory"' EXIT
cd "$directory"
cat > main.go <<'END'
package main

import (
	"os"
	"text/template"

	"github.com/Masterminds/sprig/v3"
)

func main() {
	parsed := template.Must(template.New("").Funcs(sprig.TxtFuncMap()).Parse(os.Args[1]))
	if err := parsed.Execute(os.Stdout, nil); err != nil {
		panic(err)
	}
}
END
go mod init finding 2>/dev/null
go get github.com/Masterminds/sprig/v3@v3.3.0 2>/dev/null
go build -o render .
go list -m github.com/Masterminds/sprig/v3

# expect SETTINGS RESULT: merges a server's settings with the defaults.
expect() {
  seen=$(./render "{{merge (fromJson \`$1\`) (dict \"weight\" 1 \"enabled\" true) | toJson}}")
  echo "$1 -> $seen"
  [ "$seen" = "$2" ]
}

expect '{"weight":5}' '{"enabled":true,"weight":5}'
expect '{"weight":0,"enabled":false}' '{"enabled":true,"weight":1}'
