import { expect, test } from 'vitest';
import { serverChanges } from '../../../../../src/render/service/haproxy/changes.js';

/** Returns what changes in the form `+added ~altered -removed`, or undefined if a reload is needed. */
function changes(before: string, after: string): string | undefined {
  const found = serverChanges([{ dest: 'f', before: Buffer.from(before), after: Buffer.from(after) }]);
  return found
    ?.flatMap(({ added, modified, removed }) => [
      ...added.map(({ name }) => `+${name}`),
      ...modified.map(({ after }) => `~${after.name}`),
      ...removed.map(({ name }) => `-${name}`),
    ])
    .join(' ');
}

const file = (backend: string, defaults = 'mode http'): string =>
  `global\n maxconn 100\ndefaults\n ${defaults}\nfrontend f\n bind :80\nbackend web\n ${backend}\n`;
const one = 'server a 10.0.0.1:80 check';
const ends = 'on-marked-down shutdown-sessions';

test.each([
  ['an added server', one, `${one}\n server b 10.0.0.2:80 check`, '+b'],
  ['an IPv6 address', one, `${one}\n server b [2001:db8::1]:80`, '+b'],
  ['a removed server', `${one}\n server b 10.0.0.2:80`, one, '-b'],
  ['another address, port and weight', one, 'server a 10.0.0.9:81 check weight 7', '~a'],
  ['a disabled server', one, `${one} disabled`, '~a'],
  ['the weight of a server with a cookie', `${one} cookie a`, `${one} cookie a weight 2`, '~a'],
  ['another order', `${one}\n server b 10.0.0.2:80`, `server b 10.0.0.2:80\n ${one}`, ''],
  ['comments and spaces', one, `# it's new\n\n  server   a 10.0.0.1:80\tcheck # "a"`, ''],
  [
    'an added server that ends its connections when it goes down',
    one,
    `${one}\n server b 10.0.0.2:80 ${ends}`,
    '+b',
  ],
  ['the weight of such a server', `${one} ${ends}`, `${one} ${ends} weight 2`, '~a'],
  ['an unchanged server with quotes', `${one}\n server q "$IP:80"`, `server q "$IP:80"`, '-a'],
])('%s needs no reload', (_what, before, after, expected) => {
  expect(changes(file(before), file(after))).toBe(expected);
});

test.each([
  ['another keyword', one, `${one} inter 5s`],
  ['a server with a host name', one, `${one}\n server b example.com:80`],
  ['a server without a port', one, `${one}\n server b 10.0.0.2`],
  ['a server with a variable', one, `${one}\n server b "$IP:80"`],
  ['a server with a keyword that only files may have', one, `${one}\n server b 10.0.0.2:80 cookie b`],
  ['a server with an unknown keyword', one, `${one}\n server b 10.0.0.2:80 source 10.0.0.7`],
  ['a word that separates commands', one, `${one}\n server b 10.0.0.2:80 sni str(x);shutdown`],
  ['a removed server that would end its connections', `${one}\n server b example.com:80 ${ends}`, one],
  [
    'a removed server that would end its connections because of default-server',
    `default-server ${ends}\n ${one}\n server b 10.0.0.2:80`,
    `default-server ${ends}\n ${one}`,
  ],
  ['a disabled server that would end its connections', `${one} ${ends}`, `${one} ${ends} disabled`],
  [
    'another address, which would end the connections to the previous one if its check fails',
    `${one} ${ends}`,
    `server a 10.0.0.2:80 check ${ends}`,
  ],
  [
    'an added server that would end the connections of the backup servers',
    one,
    `${one}\n server b 10.0.0.2:80 on-marked-up shutdown-backup-sessions`,
  ],
  ['the same name twice', one, `${one}\n server a 10.0.0.2:80`],
  ['another line of the backend', one, `${one}\n option httpchk`],
  ['spaces in quotes', `${one}\n errorfile 503 "a b"`, `${one}\n errorfile 503 "a  b"`],
  [
    'a server in a backend with a cookie',
    `cookie S insert\n ${one}`,
    `cookie S insert\n ${one}\n server b 10.0.0.2:80`,
  ],
  [
    'a removed server with consistent hashing',
    `balance source\n ${one}\n server b 10.0.0.2:80`,
    `balance source\n ${one}`,
  ],
  [
    'another order with consistent hashing',
    `balance uri\n ${one}\n server b 10.0.0.2:80`,
    `balance uri\n server b 10.0.0.2:80\n ${one}`,
  ],
  ['default-server at another place', `${one}\n default-server inter 5s`, `default-server inter 5s\n ${one}`],
  [
    'a server in a file with conditions',
    `.if defined(X)\n .endif\n ${one}`,
    `.if defined(X)\n .endif\n ${one}\n server b 10.0.0.2:80`,
  ],
  ['nothing', one, one],
])('%s needs a reload', (_what, before, after) => {
  expect(changes(file(before), file(after))).toBeUndefined();
});

test('an added server has what default-server says in its defaults section and before it', () => {
  const before = Buffer.from(file(`default-server weight 5\n ${one}`, 'default-server inter 1s weight 3'));
  const after = Buffer.concat([before, Buffer.from(' server b 10.0.0.2:80 maxconn 9\n')]);
  const [change] = serverChanges([{ dest: 'f', before, after }]) ?? [];
  expect(change?.added).toMatchObject([{ weight: 5, options: ['inter', '1s', 'maxconn', '9'] }]);
});

test('a section can name its defaults', () => {
  const text = (servers: string): Buffer =>
    Buffer.from(
      `defaults slow\n default-server inter 9s\ndefaults fast from slow\n default-server fall 1\ndefaults\n mode tcp\nbackend web from fast\n ${servers}\n`,
    );
  const [change] =
    serverChanges([{ dest: 'f', before: text(one), after: text(`${one}\n server b 10.0.0.2:80`) }]) ?? [];
  expect(change?.added).toMatchObject([{ options: ['inter', '9s', 'fall', '1'] }]);
});

test('if the defaults are in another file, only addresses change without a reload', () => {
  const backend = 'backend web\n server a 10.0.0.1:80\n';
  expect(changes(backend, backend.replace('0.1:', '0.2:'))).toBe('~a');
  expect(changes(backend, `${backend} server b 10.0.0.2:80\n`)).toBeUndefined();
  expect(changes(`${backend} server b 10.0.0.2:80\n`, backend)).toBeUndefined();
  // Its default-server may say that a server ends its connections when it goes down.
  const balanced = backend.replace('web\n', 'web\n balance roundrobin\n');
  expect(changes(balanced, balanced.replace('0.1:', '0.2:'))).toBe('~a');
  expect(changes(`${balanced} server b 10.0.0.2:80\n`, balanced)).toBeUndefined();
  expect(changes(balanced, balanced.replace(':80', ':80 disabled'))).toBeUndefined();
  expect(
    changes(balanced.replace(':80', ':80 enabled'), balanced.replace(':80', ':80 disabled')),
  ).toBeUndefined();
});

test('servers of peers and rings are none of a backend', () => {
  const text = (address: string): string => `${file(one)}peers p\n server x ${address}\n`;
  expect(changes(text('10.0.0.1:1'), text('10.0.0.2:1'))).toBeUndefined();
});

test.each([
  ['a map', '# host URL\ndocs.example.com https://example.com/docs#', ''],
  ['a map whose first key is like a section', 'cache /docs\ndocs /docs#', ''],
  ['a Lua script', 'cache = {}\nlocal count = #', ''],
  ['an error page', 'HTTP/1.0 503 Service Unavailable\r\n\r\n<a href=#', '>'],
  ['a list with comments only', '# ', ''],
])('%s is no configuration and needs a reload', (_what, start, end) => {
  expect(changes(`${start}old${end}\n`, `${start}new${end}\n`)).toBeUndefined();
});

test('a new file, and one of which nothing is known, need a reload', () => {
  const after = Buffer.from(file(one));
  expect(serverChanges([{ dest: 'f', before: undefined, after }])).toBeUndefined();
  expect(serverChanges([{ dest: 'f', before: after, after: undefined }])).toBeUndefined();
});
