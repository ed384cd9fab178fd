import { expect, test } from 'vitest';
import type { Syntax } from '../../../../src/lib/syntax/index.ts';
import { outcome, REFUSED } from './support.ts';

const SCRIPT = `#!/bin/bash
# Don't edit.
set -e
log() { echo "[$(date +"%H:%M")] \${1#-} $#" >&2; }
(( mask = 1 << 4 ))
case "$1" in
  start|'') log 'it'\\''s up' ;;
  *) cat <<-'EOF.txt'
	isn't known
	EOF.txt
esac
`;
const KUBERNETES = `---
metadata:
  annotations: {a: "b", c: it's}
spec:
  containers:
    - name: web # it's ours
      args:
        - |
          echo "isn't
        - >-
          a: 'b
`;
const NGINX = `map $http_upgrade $connection { default upgrade; '' close; "~^a{2}" b; }
server { # it's ours
  if ($host ~* "^(www\\.)?a$") { rewrite ^/(.*)$ /\${host}/$1 last; }
`;

/** A template as people write it, a usual value, and a value that must still be refused there. */
const ROWS: readonly (readonly [Syntax, string, string, string])[] = [
  ['shell', `${SCRIPT}A="{{V}}"`, "it's (a)", '$a'],
  ['shell', `${SCRIPT}exec java -Da=b {{V}} -jar a.jar`, '-Xms1g -Xmx2g', 'a;b'],
  ['shell', 'exec run \\\n  {{V}} \\\n  --last', '--port 80', 'a&'],
  ['shell', 'HOSTS=({{V}})', 'a b', 'a)'],
  ['shell', `URL="\${URL:-{{V}}/}"`, 'user@db:5432,b=c', '}'],
  ['shell', 'A=`curl {{V}}`', 'http://user@a/b%20c', '`'],
  ['shell', 'cat <<EOF\nhost=$(hostname) key={{V}} day=$(date)\nEOF\n', 'a#b!', '$(a)'],
  ['shell', 'cat <<EOF\n{{getv "/name"}}={{V}}\nEOF\n', 'a\nb', 'a\nEOF\nb'],
  ['yaml', `${KUBERNETES}        - --url={{V}}`, 'http://a/?b=c#d', 'a #b'],
  ['yaml', `${KUBERNETES}      image: {{V}}:1.2`, 'a.example:5000/b@c', '@a'],
  ['yaml', 'key: {{V}}', '-----BEGIN KEY-----', '- a'],
  ['yaml', "static_configs:\n  - targets: ['{{V}}:9100', 'b']", '[::1]', "a', 'b"],
  ['yaml', 'rules:\n  - expr: up{job="a"} > {{V}}\n    for: 5m', '(1 + 2) * 3', '1 # a'],
  ['nginx', `${NGINX}  location ~ {{V}} { }\n}`, '^/(a|b)/.+\\.php$', 'a {'],
  ['nginx', `${NGINX}  if ($a = {{V}}) { }\n}`, 'a@b', 'a;'],
  ['nginx', 'map $host $pool {\n  {{V}} a;\n}', '*.example.com', 'a b; c'],
  ['haproxy', 'http-request return string "Call us ({{V}})"', '1, 2', '"'],
  ['haproxy', 'tcp-check send \\x00"{{V}}"', 'a #b', '$a'],
  ['xml', '<!DOCTYPE a [<!-- it\'s -->]>\n<a url="{{V}}"/>', 'jdbc:a://b/c?d=e;f', 'a&b'],
  ['properties', "! it's\nurl = {{V}}", 'jdbc:a://b/c?d=e&f #g', 'C:\\a'],
];

test.each(ROWS)('%s: %j', async (syntax, template, usual, refused) => {
  const render = (value: string) => outcome('go', syntax, template, value, { keys: { '/name': 'a' } });
  expect(await render(usual)).toContain(usual);
  expect(await render(refused)).toBe(REFUSED);
});

test.each([
  ['nginx', 'add_header A {{quote V}};'],
  ['haproxy', 'http-request set-header A {{quote V}}'],
] as const)("%s: an encoder's line break begins no header", async (syntax, template) => {
  expect(await outcome('go', syntax, template, 'a\tb')).toContain('"a\\tb"');
  expect(await outcome('go', syntax, template, 'a\r\nB: c')).toBe(REFUSED);
});
