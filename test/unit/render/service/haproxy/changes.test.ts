import { expect, test } from 'vitest';
import { serverChanges } from '../../../../../src/render/service/haproxy/changes.js';
import { defaultBalance, parseVersion } from '../../../../../src/render/service/haproxy/version.js';

/** Returns what changes in the form `+added ~altered -removed`, or undefined if a reload is needed. */
function changes(before: string, after: string): string | undefined {
  const found = serverChanges(
    [{ dest: 'f', before: Buffer.from(before), after: Buffer.from(after) }],
    'roundrobin',
  );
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
const serverA = 'server a 10.0.0.1:80 check';
const serverB = 'server b 10.0.0.2:80';
const limitedBackup = `${serverA} maxconn 9 backup`;
const closes = 'on-marked-down shutdown-sessions';

test.each([
  ['an added server', serverA, `${serverA}\n server b 10.0.0.2:80 check`, '+b'],
  ['an added server that is disabled', serverA, `${serverA}\n server b 10.0.0.2:80 disabled`, '+b'],
  ['an IPv6 address', serverA, `${serverA}\n server b [2001:db8::1]:80`, '+b'],
  ['a removed server', `${serverA}\n server b 10.0.0.2:80`, serverA, '-b'],
  ['another address, port and weight', serverA, 'server a 10.0.0.9:81 check weight 7', '~a'],
  ['a disabled server', serverA, `${serverA} disabled`, '~a'],
  ['the weight of a server with a cookie', `${serverA} cookie a`, `${serverA} cookie a weight 2`, '~a'],
  ['a weight and another order', `${serverA}\n ${serverB}`, `${serverB} weight 2\n ${serverA}`, '~b'],
  ['spaces and a comment in a changed line', serverA, `\n  server   a 10.0.0.2:80\tcheck # "a"`, '~a'],
  ['a backup server after the others', `${serverA} backup`, `${serverA} backup\n ${serverB} backup`, '+b'],
  ['an active server before a backup server', `${serverA} backup`, `${serverB}\n ${serverA} backup`, '+b'],
  ['a removed server with slowstart', `${serverA}\n ${serverB} slowstart 9s`, serverA, '-b'],
  ['a removed server whose queue another takes over', `${serverA}\n ${serverB} maxconn 9`, serverA, '-b'],
  [
    'a weight raised from 0 beside the queue of an active server',
    `${serverA} maxconn 9\n ${serverB} weight 0`,
    `${serverA} maxconn 9\n ${serverB}`,
    '~b',
  ],
  [
    'an added server with a limit beside a queue',
    limitedBackup,
    `${limitedBackup}\n ${serverB} maxconn 9`,
    '+b',
  ],
  [
    'an added server that closes its connections when it goes down',
    serverA,
    `${serverA}\n server b 10.0.0.2:80 ${closes}`,
    '+b',
  ],
  ['the weight of such a server', `${serverA} ${closes}`, `${serverA} ${closes} weight 2`, '~a'],
  ['an unchanged server with quotes', `${serverA}\n server q "$IP:80"`, `server q "$IP:80"`, '-a'],
])('%s needs no reload', (_what, before, after, expected) => {
  expect(changes(file(before), file(after))).toBe(expected);
});

test.each([
  ['another keyword', serverA, `${serverA} inter 5s`],
  ['a server with a host name', serverA, `${serverA}\n server b example.com:80`],
  ['a server without a port', serverA, `${serverA}\n server b 10.0.0.2`],
  ['a server with a variable', serverA, `${serverA}\n server b "$IP:80"`],
  ['a server with a keyword that only files may have', serverA, `${serverA}\n server b 10.0.0.2:80 cookie b`],
  ['a server with an unknown keyword', serverA, `${serverA}\n server b 10.0.0.2:80 source 10.0.0.7`],
  ['a word that separates commands', serverA, `${serverA}\n server b 10.0.0.2:80 sni str(x);shutdown`],
  [
    'a removed server that would close its connections',
    `${serverA}\n server b example.com:80 ${closes}`,
    serverA,
  ],
  [
    'a removed server that would close its connections because of default-server',
    `default-server ${closes}\n ${serverA}\n server b 10.0.0.2:80`,
    `default-server ${closes}\n ${serverA}`,
  ],
  [
    'a disabled server that would close its connections',
    `${serverA} ${closes}`,
    `${serverA} ${closes} disabled`,
  ],
  [
    'another address, which would close the connections to the previous one if its check fails',
    `${serverA} ${closes}`,
    `server a 10.0.0.2:80 check ${closes}`,
  ],
  [
    'an added server that would close the connections of the backup servers',
    serverA,
    `${serverA}\n server b 10.0.0.2:80 on-marked-up shutdown-backup-sessions`,
  ],
  ['the same name twice', serverA, `${serverA}\n server a 10.0.0.2:80`],
  ['another line of the backend', serverA, `${serverA}\n option httpchk`],
  ['spaces in quotes', `${serverA}\n errorfile 503 "a b"`, `${serverA}\n errorfile 503 "a  b"`],
  [
    'a server in a backend with a cookie',
    `cookie S insert\n ${serverA}`,
    `cookie S insert\n ${serverA}\n server b 10.0.0.2:80`,
  ],
  [
    'a removed server with consistent hashing',
    `balance source\n ${serverA}\n server b 10.0.0.2:80`,
    `balance source\n ${serverA}`,
  ],
  [
    'another order with consistent hashing',
    `balance uri\n ${serverA}\n server b 10.0.0.2:80`,
    `balance uri\n server b 10.0.0.2:80\n ${serverA}`,
  ],
  [
    'default-server at another position',
    `${serverA}\n default-server inter 5s`,
    `default-server inter 5s\n ${serverA}`,
  ],
  [
    'a server in a file with conditions',
    `.if defined(X)\n .endif\n ${serverA}`,
    `.if defined(X)\n .endif\n ${serverA}\n server b 10.0.0.2:80`,
  ],
  ['nothing', serverA, serverA],
  ['only another order', `${serverA}\n ${serverB}`, `${serverB}\n ${serverA}`],
  ['a comment', `# serial 1\n ${serverA}`, `# serial 2\n ${serverA}`],
  ['a comment together with a server', `# serial 1\n ${serverA}`, `# serial 2\n ${serverA}\n ${serverB}`],
  ['a comment after a directive', `retries 1 # 1\n ${serverA}`, `retries 1 # 2\n ${serverA}\n ${serverB}`],
  ['a comment after an unchanged server', `${serverA} # 1`, `${serverA} # 2\n ${serverB}`],
  ['a backup server before another', `${serverA} backup`, `${serverB} backup\n ${serverA} backup`],
  [
    'another order of backup servers',
    `${serverA} backup\n ${serverB} backup`,
    `${serverB} backup weight 2\n ${serverA} backup`,
  ],
  [
    'an added server that is disabled and has a health check',
    serverA,
    `${serverA}\n server b 10.0.0.2:80 check disabled`,
  ],
  ['an added HTTP/2 server', serverA, `${serverA}\n ${serverB} proto h2`],
  ['an added server that may negotiate HTTP/2', serverA, `${serverA}\n ${serverB} ssl alpn h2`],
  ['an added server with slowstart', serverA, `${serverA}\n ${serverB} slowstart 9s`],
  ['an enabled server with slowstart', `${serverA} slowstart 9s disabled`, `${serverA} slowstart 9s`],
  ['an added server without weight', serverA, `${serverA}\n ${serverB} weight 0`],
  ['an enabled server without weight', `${serverA} weight 2 disabled`, `${serverA} weight 0`],
  ['a removed server with an unknown keyword', `${serverA}\n ${serverB} agent-check`, serverA],
  [
    'a removed server that may have a queue of its own',
    `balance random\n ${serverA}\n ${serverB} maxconn 9`,
    `balance random\n ${serverA}`,
  ],
  ['the last server for a queue', `${serverA} maxconn 9`, `${serverA} maxconn 9 weight 0`],
  [
    'a removed backup server that may have a queue of its own',
    `balance random\n option allbackups\n ${serverA} backup\n ${serverB} maxconn 9 backup`,
    `balance random\n option allbackups\n ${serverA} backup`,
  ],
  ['an added server without a limit beside a queue', limitedBackup, `${limitedBackup}\n ${serverB}`],
  [
    'an enabled server without a limit beside a queue',
    `${limitedBackup}\n ${serverB} disabled`,
    `${limitedBackup}\n ${serverB}`,
  ],
  [
    'a weight raised from 0 beside a queue',
    `${limitedBackup}\n ${serverB} maxconn 9 weight 0`,
    `${limitedBackup}\n ${serverB} maxconn 9`,
  ],
  ['a keyword that is a property of every object', serverA, `${serverA}\n ${serverB} constructor`],
])('%s needs a reload', (_what, before, after) => {
  expect(changes(file(before), file(after))).toBeUndefined();
});

test.each([
  'load-server-state-from-file global',
  'dynamic-cookie-key secret',
  'option persist',
  'a-future-directive on',
  'http-response set-header x-id %[srv_id]',
  'server z 10.0.0.9:80 track a',
])('every change of a backend with "%s" needs a reload', (line) => {
  expect(changes(file(`${line}\n ${serverA}`), file(`${line}\n ${serverA} weight 2`))).toBeUndefined();
});

test('unknown directives are inherited from defaults, and don’t affect other backends', () => {
  const heavier = `${serverA} weight 2`;
  expect(changes(file(serverA, 'option persist'), file(heavier, 'option persist'))).toBeUndefined();
  const other = 'backend other\n option persist\n';
  expect(changes(file(serverA) + other, file(heavier) + other)).toBe('~a');
});

test('an added server inherits default-server from its defaults section and from preceding lines', () => {
  const before = Buffer.from(
    file(`default-server weight 5\n ${serverA}`, 'default-server inter 1s weight 3'),
  );
  const after = Buffer.concat([before, Buffer.from(' server b 10.0.0.2:80 maxconn 9\n')]);
  const [change] = serverChanges([{ dest: 'f', before, after }], 'roundrobin') ?? [];
  expect(change?.added).toMatchObject([{ weight: 5, options: ['inter', '1s', 'maxconn', '9'] }]);
});

test('a section can name its defaults', () => {
  const text = (servers: string): Buffer =>
    Buffer.from(
      `defaults slow\n default-server inter 9s\ndefaults fast from slow\n default-server fall 1\ndefaults\n mode tcp\nbackend web from fast\n ${servers}\n`,
    );
  const [change] =
    serverChanges(
      [{ dest: 'f', before: text(serverA), after: text(`${serverA}\n server b 10.0.0.2:80`) }],
      'roundrobin',
    ) ?? [];
  expect(change?.added).toMatchObject([{ options: ['inter', '9s', 'fall', '1'] }]);
});

test('if the defaults are in another file, which may say anything, every change needs a reload', () => {
  const backend = 'backend web\n balance roundrobin\n server a 10.0.0.1:80\n';
  expect(changes(backend, backend.replace('0.1:', '0.2:'))).toBeUndefined();
  expect(changes(backend, `${backend} server b 10.0.0.2:80\n`)).toBeUndefined();
  expect(changes(`${backend} server b 10.0.0.2:80\n`, backend)).toBeUndefined();
  expect(changes(backend, backend.replace(':80', ':80 disabled'))).toBeUndefined();
});

test('servers of peers and rings don’t count as backend servers', () => {
  const text = (address: string): string => `${file(serverA)}peers p\n server x ${address}\n`;
  expect(changes(text('10.0.0.1:1'), text('10.0.0.2:1'))).toBeUndefined();
});

test.each([
  ['a map', '# host URL\ndocs.example.com https://example.com/docs#', ''],
  ['a map whose first key is like a section', 'cache /docs\ndocs /docs#', ''],
  ['a map whose first line is like a section', 'cache be_cache\n/a https://x/#', ''],
  ['a Lua script', 'cache = {}\nlocal count = #', ''],
  ['an error page', 'HTTP/1.0 503 Service Unavailable\r\n\r\n<a href=#', '>'],
  ['a list with comments only', '# ', ''],
])('%s isn’t a configuration and needs a reload', (_what, start, end) => {
  expect(changes(`${start}old${end}\n`, `${start}new${end}\n`)).toBeUndefined();
});

test('a new file, and one whose previous content is unknown, need a reload', () => {
  const after = Buffer.from(file(serverA));
  expect(serverChanges([{ dest: 'f', before: undefined, after }], 'roundrobin')).toBeUndefined();
  expect(serverChanges([{ dest: 'f', before: after, after: undefined }], 'roundrobin')).toBeUndefined();
});

test.each([
  ['2.6.12-1+deb12u3', '', true],
  ['3.2.26', '', true],
  // Its default is `random`, with which the other server wouldn't take over the queue.
  ['3.4.7', '', false],
  ['3.4.7', 'balance roundrobin', true],
  ['3.6.0', 'balance roundrobin', true],
])(
  'removing a server with a queue from HAProxy %s with "%s" needs no reload: %s',
  (version, line, expected) => {
    const before = Buffer.from(file(`${line}\n ${serverA}\n ${serverB} maxconn 9`));
    const after = Buffer.from(file(`${line}\n ${serverA}`));
    const found = serverChanges([{ dest: 'f', before, after }], defaultBalance(parseVersion(version)));
    expect(found !== undefined).toBe(expected);
  },
);

test.each(['3.5.0', '4.0.1', '3.5-dev2', 'Unknown command'])(
  'a backend without balance takes a reload on the untested version %s',
  (version) => {
    const [before, after] = [Buffer.from(file(serverA)), Buffer.from(file(`${serverA} disabled`))];
    expect(
      serverChanges([{ dest: 'f', before, after }], defaultBalance(parseVersion(version))),
    ).toBeUndefined();
  },
);
