import { expect, test } from 'vitest';
import { prerequisitesIn, reportsHostError } from '../../../../src/services/os/errors.ts';

test.each([
  'nginx: [emerg] bind() to 127.0.0.1:80 failed (98: Address already in use)',
  'nginx: [emerg] open() "/etc/nginx/more.conf" failed (2: No such file or directory) in /etc/nginx/nginx.conf:3',
  'nginx: [emerg] host not found in upstream "db.invalid" in /etc/nginx/nginx.conf:9',
])('the host is the cause of: %s', (output) => expect(reportsHostError(output)).toBe(true));

test.each([
  '',
  'nginx: [alert] could not open error log file: open() "/var/log/nginx/error.log" failed (13: Permission denied)',
  '[error] 7#7: *1 open() "/srv/favicon.ico" failed (2: No such file or directory), client: 127.0.0.1, server: _',
])('the file is the cause of an unknown directive after: %s', (line) =>
  expect(reportsHostError(`${line}\nnginx: [emerg] unknown directive "banana"`)).toBe(false),
);

test.each([
  [
    '2026/12/31 [emerg] open() "/my sites/a" failed (2: No such file or directory)',
    [{ path: '/my sites/a' }],
  ],
  ["unable to stat SSL certificate from file '/a.pem' : No such file or directory.", [{ path: '/a.pem' }]],
  ['cannot bind UNIX socket (No such file or directory) [/run/a/b.sock]', [{ path: '/run/a/b.sock' }]],
  ['cat: /etc/a: No such file or directory', [{ path: '/etc/a' }]],
  ['cat: relative/a: No such file or directory', []],
  ['[warn] open() "/a" failed (2: No such file or directory)', []],
  ['open() "/a" failed (13: Permission denied)', []],
  ['host not found in upstream "db.invalid:80" in /etc/nginx/nginx.conf:9', [{ host: 'db.invalid' }]],
  ["'server web/a' : could not resolve address 'db'.", [{ host: 'db' }]],
])('finds what may be missing in: %s', (output, found) => expect(prerequisitesIn(output)).toEqual(found));
