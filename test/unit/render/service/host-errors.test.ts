import { expect, it } from 'vitest';
import { reportsHostError } from '../../../../src/render/service/host-errors.js';

it.each([
  'nginx: [emerg] bind() to 127.0.0.1:80 failed (98: Address already in use)',
  'nginx: [emerg] open() "/etc/nginx/more.conf" failed (2: No such file or directory) in /etc/nginx/nginx.conf:3',
  'nginx: [emerg] host not found in upstream "db.invalid" in /etc/nginx/nginx.conf:9',
])('the host is the cause of: %s', (output) => expect(reportsHostError(output)).toBe(true));

it.each([
  '',
  'nginx: [alert] could not open error log file: open() "/var/log/nginx/error.log" failed (13: Permission denied)',
  '[error] 7#7: *1 open() "/srv/favicon.ico" failed (2: No such file or directory), client: 127.0.0.1, server: _',
])('the file is the cause of an unknown directive after: %s', (line) =>
  expect(reportsHostError(`${line}\nnginx: [emerg] unknown directive "banana"`)).toBe(false),
);
