import { describe, expect, test } from 'vitest';
import { messageOf } from '../../../../../../src/lib/index.ts';
import { allowlistOf } from '../../../../../../src/services/drivers/haproxy/configuration/allowlist.ts';
import {
  changedBackends,
  serverChanges,
} from '../../../../../../src/services/drivers/haproxy/configuration/changes.ts';
import { parseVersion } from '../../../../../../src/services/drivers/haproxy/configuration/version.ts';
import { changesBetween, source } from '../sources.ts';

/** Returns what changes in the form `+added ~altered -removed`, or else the cause of the reload. */
function changes(...args: Parameters<typeof changesBetween>): string {
  try {
    return changesBetween(...args)
      .flatMap(({ added, modified, removed }) => [
        ...added.map(({ name }) => `+${name}`),
        ...modified.map(({ name }) => `~${name}`),
        ...removed.map(({ name }) => `-${name}`),
      ])
      .join(' ');
  } catch (error) {
    return messageOf(error);
  }
}

/** The first line of the backend is line 8. */
const file = (backend: string, defaults = 'mode http'): string =>
  `global\n maxconn 100\ndefaults\n ${defaults}\nfrontend f\n bind :80\nbackend web\n ${backend}\n`;
const a = 'server a 10.0.0.1:80 check';
const b = 'server b 10.0.0.2:80';

test.each([
  ['an added server', a, `${a}\n ${b} check`, '+b'],
  ['an IPv6 address', a, `${a}\n server b [2001:db8::1]:80`, '+b'],
  ['a removed server', `${a}\n ${b}`, a, '-b'],
  ['another address, port and weight', a, 'server a 10.0.0.9:81 check weight 7', '~a'],
  ['a disabled server', a, `${a} disabled`, '~a'],
  ['a weight lowered to 0', a, `${a} weight 0`, '~a'],
  ['a weight raised from 0', `${a} weight 0`, a, '~a'],
  ['a weight and another order', `${a}\n ${b}`, `${b} weight 2\n ${a}`, '~b'],
  ['spaces, quotes and a comment in a changed line', a, `\n  server   "a" 10.0.0.2:80\tcheck # "a`, '~a'],
  [
    'a server with a cookie',
    `cookie S insert\n ${a} cookie a`,
    `cookie S insert\n ${a} cookie a\n ${b} cookie b`,
    '+b',
  ],
  ['a server of a backend with a guid', `guid web\n ${a}`, `guid web\n ${b}`, '+b -a'],
  ['a server with a comment line', `# a\n ${a}`, `# b\n ${b}`, '+b -a'],
  ['a server beside one with a variable', `${a}\n server q "$IP:80"`, `server q "$IP:80"`, '-a'],
])('%s needs no reload', (_what, before, after, expected) => {
  expect(changes(file(before), file(after))).toBe(expected);
});

test.each([
  [a, `${a} inter 5s`, 'f:8: `inter` of a server was changed'],
  [`${a} backup`, `${b} backup\n ${a} backup`, 'f:8: `backup` servers have another order'],
  [`${a} backup\n ${b} backup`, `${b} backup\n ${a} backup`, 'f:8: `backup` servers have another order'],
  [`${a} maxconn 9`, `${a} maxconn 9 weight 0`, 'f:8: `weight 0` takes a reload in a backend with'],
  [`${a} maxconn 9`, `${a} maxconn 9\n ${b} backup`, 'f:9: `backup` takes a reload in a backend with'],
  [a, `${a}\n server b example.com:80`, 'f:9: `server` has no plain name'],
  [a, `${a}\n server b 10.0.0.2`, 'f:9: `server`'],
  [a, `${a}\n server b 10.0.0.2:65536`, 'f:9: `server`'],
  [a, `${a}\n server b [10.0.0.2]:80`, 'f:9: `server`'],
  [a, `${a}\n server b "$IP:80"`, 'f:9: `server`'],
  [a, `${a}\n server b/c 10.0.0.2:80`, 'f:9: `server`'],
  [a, `${a}\n ${b}\rcheck`, 'f:9: `server`'],
  [a, `${a}\n ${b}${' weight 1'.repeat(31)}`, 'f:9: `server`'],
  [a, `${a}\n ${b} weight 999 weight 1`, 'f:9: `weight`'],
  [a, `${a}\n ${b} inter`, 'f:9: `inter`'],
  [a, `${a}\n ${b} source 10.0.0.7`, "f:9: `source` isn't known to work without a reload"],
  [a, `${a}\n ${b} constructor`, 'f:9: `constructor`'],
  [a, `${a}\n ${b} sni str(x);shutdown`, 'f:9: `sni`'],
  [a, `${a}\n ${b} id 7`, 'f:9: `id` of a new server takes a reload in HAProxy 3.0'],
  [a, `${a}\n ${b} disabled`, 'f:9: `disabled` of a new server'],
  [a, `${a}\n ${b} weight 0`, 'f:9: `weight 0` of a new server'],
  [`${a} disabled`, `${a} weight 0`, 'f:8: `weight 0` of a server that is enabled'],
  [`${a} cookie x`, `${b} cookie x\n ${a} cookie x`, 'f:8: `cookie` is that of another server too'],
  [a, `${a}\n server a 10.0.0.2:80`, 'f:9: `server` repeats a name'],
  [a, `${a}\n option httpchk`, 'f:9: `option` was added or changed'],
  [`retries 1\n ${a}`, a, 'f:8: `retries` of the previous version was removed'],
  [a, `${a}\nbackend other`, 'f:9: `backend` was added'],
  [`${a}\nbackend other`, a, 'f:9: `backend` of the previous version was removed'],
  [`errorfile 503 "a b"`, `errorfile 503 "a  b"`, 'f:8: `errorfile`'],
  [
    `${a}\n default-server inter 5s`,
    `default-server inter 5s\n ${a}`,
    'f:9: `inter` of a server was changed',
  ],
  [`# serial 1\n ${a}`, `# serial 2\n ${a}`, 'f:8: a comment was added or changed'],
  [`retries 1 # 1\n ${a}`, `retries 1 # 2\n ${a}\n ${b}`, 'f:8: `retries`'],
  [`${a} # 1`, `${a} # 2`, 'f:8: `server` was added or changed'],
  [
    a,
    Array.from({ length: 101 }, (_, at) => `server s${at} 10.0.0.1:80`).join('\n'),
    'f:7: `backend` brings',
  ],
])('from %j to %j takes a reload', (before, after, cause) => {
  expect(changes(file(before), file(after))).toContain(cause);
});

test.each([
  ['balance source', 'balance source'],
  ['mode log', 'mode log'],
  ['load-server-state-from-file global', 'load-server-state-from-file'],
  ['filter spoe', 'filter'],
  ['option persist', 'option persist'],
  ['a-future-directive on', 'a-future-directive'],
  [`${b} maxconn 9k`, 'maxconn'],
  [`${b} on-marked-up shutdown-backup-sessions`, 'on-marked-up'],
  [`${b} track a`, 'track'],
  ['http-response set-header x-id %[srv_id]', 'srv_id'],
  ['.if defined(X)\n .endif', '.if'],
])('every change of a backend with %j takes a reload', (line, keyword) => {
  expect(changes(file(`${line}\n ${a}`), file(`${line}\n ${a} weight 2`))).toContain(`f:8: \`${keyword}\``);
});

test.each([
  ['consistent', 'addr-port', '+b'],
  ['consistent', 'addr', 'f:12: `hash-key` is that of another server too'],
  ['consistent', 'id', 'f:11: `server` is hashed by its position'],
  ['map-based', 'addr-port', 'f:8: `balance source`'],
])('a server is added with hash-type %s and hash-key %s', (type, key, expected) => {
  const before = file(`balance source\n hash-type ${type}\n default-server hash-key ${key}\n ${a}`);
  expect(changes(before, `${before} server b 10.0.0.1:81\n`)).toContain(expected);
});

test('a file without its last line feed takes a reload, so that the check rejects it', () => {
  expect(changes(file(a), file(`${a} weight 2`).trimEnd())).toBe("f doesn't end with a line feed");
});

describe('a comment that lists the servers', () => {
  const [one, two] = [file(a), file(`${a}\n ${b}`)];

  test.each<[string, (text: string, comment: string) => string]>([
    ['in the header', (text, comment) => `${comment}\n${text}`],
    ['in another section', (text, comment) => text.replace('global\n', `$&${comment}\n`)],
    ['after a directive', (text, comment) => text.replace('bind :80', `$& ${comment}`)],
    ['after the name of the backend', (text, comment) => text.replace('backend web', `$& ${comment}`)],
    [
      'at the end of a backend whose own changes take a reload',
      (text, comment) => text.replace('backend web', `backend db\n balance source\n${comment}\n$&`),
    ],
    [
      'after a server of another backend',
      (text, comment) => `${text}backend db\n server db db.example.com:5432 resolvers dns ${comment}\n`,
    ],
  ])('takes no reload %s', (_where, insert) => {
    expect(changes(insert(one, '# for a'), insert(two, '# for a, b'))).toBe('+b');
    expect(changes(insert(one, ''), insert(two, '# b'))).toBe('+b');
    expect(changes(insert(two, '# b'), insert(one, ''))).toBe('-b');
    expect(changes(insert(one, '# for a, 1'), insert(two, '# for a, b, 2'))).toContain(
      'was added or changed',
    );
    expect(changes(insert(one, '# for a'), insert(one, '# for a, b'))).toContain('was added or changed');
  });

  test.each([
    ['# instances 10.0.0.1', '# instances 10.0.0.2, 10.0.0.1'],
    ['# a=10.0.0.1:80.', '# a=10.0.0.1:80; b=10.0.0.2:80.'],
    ['# servers:a', '# servers:b:a'],
    ['# - web/a\n#', '# - web/a\n# - web/b\n#'],
    ['# • a → 10.0.0.1 80', '# • a → 10.0.0.1 80\n# • b → 10.0.0.2 80'],
  ])('may change from %j to %j', (before, after) => {
    expect(changes(`${before}\n${one}`, `${after}\n${two}`)).toBe('+b');
    expect(changes(`${after}\n${two}`, `${before}\n${one}`)).toBe('-b');
  });

  test('may have the previous and the new address of a server, as the file spells them', () => {
    const text = (host: string, port: number) => `# a ${host} ${port}\n${file(`server a [${host}]:${port}`)}`;
    expect(changes(text('2001:DB8:0::1', 80), text('::1', 81))).toBe('~a');
  });

  test.each([
    ['a checksum', '# a sha1=3fa0', '# a b sha1=3fb0'],
    ['a date', '# a 2026-01-01', '# a b 2026-01-02'],
    ['a count', '# 1 servers: a', '# 2 servers: a b'],
    ['a count that reaches the port', '# 79 servers', '# 80 servers'],
    ['the name of another server', '# servers:', '# servers: a b'],
    ['a longer name', '# a', '# a b2'],
    ['a name with a suffix', '# a', '# a b-80'],
    ['a longer address', '# 10.0.0.1', '# 10.0.0.1 10.0.0.22'],
    ['another order of the other words', '# a before c', '# c before a b'],
    ['a word in another script', '# a 主', '# a b 备'],
  ])('takes a reload with %s', (_what, before, after) => {
    const [short, long] = [`#\n${before}\n${one}`, `#\n${after}\n${two}`];
    expect(changes(short, long)).toMatch(/^f:2: a comment /);
    expect(changes(long, short)).toMatch(/^f:2: a comment /);
  });

  test('hides no other change of its line', () => {
    const text = (base: string, line: string) => base.replace('maxconn 100', line);
    expect(changes(text(one, 'maxconn 1 # a'), text(two, 'maxconn 2 # a b'))).toContain('f:2: `maxconn`');
    expect(changes(text(one, 'node x\\'), text(two, 'node x\\ # b'))).toContain('f:2: `node`');
    expect(changes(`# a\n${one}`, `# a \0 b\n${two}`)).toContain('f:1: a comment');
  });

  test.each([', ', '\n# '])('takes a linear number of slices, with the separator %j', (separator) => {
    const slicesFor = (count: number): number => {
      const names = Array.from({ length: count }, (_, at) => `s${at} 10.1.${at >> 8}.${at % 256}:80`);
      const old = source(`# ${names.join(separator)}\n${one}`);
      const next = source(`# ${['b', ...names].join(separator)}\n${two}`, 'f', old.document);
      const allowlist = allowlistOf(parseVersion('3.0.11')) ?? expect.fail();
      return [...serverChanges([next], changedBackends(old, next), allowlist)].length;
    };
    const slices = slicesFor(5_000);
    expect(slices).toBeGreaterThan(4);
    expect(slicesFor(20_000)).toBeLessThan(5 * slices);
  });
});

test('only another order of servers is no change', () => {
  expect(changes(file(`${a}\n ${b}`), file(`${b}\n ${a}`))).toBe('');
});

test('a backend inherits from its defaults, and is affected by another one only if that tracks it', () => {
  const heavier = `${a} weight 2`;
  expect(changes(file(a, 'option persist'), file(heavier, 'option persist'))).toContain(
    'f:4: `option persist`',
  );
  const other = (tracked: string): string => `backend other\n option persist\n ${b} track ${tracked}\n`;
  expect(changes(file(a) + other('db/a'), file(heavier) + other('db/a'))).toBe('~a');
  expect(changes(file(a) + other('web/a'), file(heavier) + other('web/a'))).toContain('f:11: `track`');
});

test('an added server inherits default-server from its defaults section and from preceding lines', () => {
  const before = file(`default-server weight 5\n ${a}`, 'default-server inter 1s weight 3');
  const [change] = changesBetween(before, `${before} ${b} fall 9\n`);
  expect(change?.added.map(({ weight, options }) => [weight, ...options.flat()].join(' '))).toEqual([
    '5 inter 1s fall 9',
  ]);
});

test('the defaults may be in an earlier file, and may be named', () => {
  const main =
    'defaults slow\n default-server inter 9s\ndefaults fast from slow\n default-server fall 1\ndefaults\n default-server rise 4\n';
  const options = (header: string) =>
    changesBetween(`${header}\n`, `${header}\n ${b}\n`, { main })[0]?.added[0]?.options.flat().join(' ');
  expect(options('backend web from fast')).toBe('inter 9s fall 1');
  expect(options('backend web')).toBe('rise 4');
  expect(() => options('backend web from none')).toThrow('f:1: `backend`');
  expect(changes('backend web\n', `backend web\n ${b}\n`, { main: 'global\n lua-load a.lua\n' })).toContain(
    'main:2: `lua-load`',
  );
});

test("servers of peers and rings don't count as backend servers", () => {
  const text = (address: string): string => `${file(a)}peers p\n server x ${address}\n`;
  expect(changes(text('10.0.0.1:1'), text('10.0.0.2:1'))).toContain('f:10: `server`');
});

test.each([
  ['', 'use-server a if TRUE', true],
  ['', 'use-server "$NAME" if TRUE', true],
  ['frontend g\n http-request deny if { srv_conn(web/a) gt 1 }\n', '', true],
  ['backend other\n use-server a if TRUE\n server a 10.0.0.1:80\n', 'use-server b if TRUE # a', false],
])('whether a removed server needs the check with %j and %j: %s', (main, line, needsCheck) => {
  expect(changesBetween(file(`${line}\n ${a}\n ${b}`), file(`${line}\n ${b}`), { main })).toMatchObject([
    { needsCheck },
  ]);
});

test.each([
  ['ca-file /a.pem', 'ca-file /b.pem'],
  ['sni str(a)', 'sni str(b)'],
])('an added server needs the check unless another one has its %s', (known, other) => {
  const before = file(`${a} ssl ${known}`);
  expect(changesBetween(before, `${before} ${b} ssl ${known}\n`)).toMatchObject([{ needsCheck: false }]);
  expect(changesBetween(before, `${before} ${b} ssl ${other}\n`)).toMatchObject([{ needsCheck: true }]);
});

test.each([
  ['a moved HTTP server', a, 'server a 10.0.0.9:80 check', '3.0.11 3.2.26 3.4.7'],
  [
    'a moved TCP server',
    `mode tcp\n ${a}`,
    `mode tcp\n server a 10.0.0.9:80 check`,
    '2.6.12 2.8.5 3.0.9 3.0.11 3.2.26 3.4.7',
  ],
  ['maxconn', `default-server maxconn 9\n ${a}`, `default-server maxconn 9\n ${b}`, '3.0.11 3.2.26 3.4.7'],
  ['a server beside a backup', `${a} backup`, `${b}\n ${a} backup`, '3.0.11 3.2.26 3.4.7'],
  ['a dynamic cookie', `cookie S dynamic\n ${a}`, `cookie S dynamic\n ${b}`, '3.0.11 3.2.26 3.4.7'],
  ['an added cookie', a, `${a}\n ${b} cookie b`, '3.0.9 3.0.11 3.2.26 3.4.7'],
  ['balance random', `balance random(3)\n ${a}`, `balance random(3)\n ${b}`, '3.0.9 3.0.11 3.2.26 3.4.7'],
])('the versions that take %s without a reload', (_what, before, after, expected) => {
  const versions = ['2.6.12', '2.8.5', '3.0.9', '3.0.11', '3.2.26', '3.4.7', '3.6.0', '3.5-dev2'];
  const allowed = versions.filter((version) => /^[+~]/.test(changes(file(before), file(after), { version })));
  expect(allowed.join(' ')).toBe(expected);
});

test('maxconn takes a reload in the versions of 3.2 that can crash after a deletion', () => {
  const remove = (version: string) => changes(file(`${a} maxconn 9`), file(''), { version });
  expect([remove('3.2.8'), remove('3.2.9')]).toEqual([expect.stringContaining('`maxconn`'), '-a']);
});
