import { expect, test } from 'vitest';
import { addedAddresses, conflicts, listenAddresses } from '../../../../src/services/recipe/addresses.ts';
import { webSpec } from '../fake-web-server.ts';

const spec = { ...webSpec, listen: ['^\\s*listen\\s+([^\\s;]+)', 'bind (\\S+)'] };

test('addresses are found by the patterns of a service', () => {
  const file = `
    listen 80;
    listen 10.0.0.1:81 ssl;  listen 82;
    # listen 83;
    listen [::1]:84;
    listen unix:/run/web.sock;
    listen 127.0.0.1;
    bind *:85,:86,web.test:87,8000-8002
  `;
  expect(
    listenAddresses(spec, [{ dest: 'a', before: undefined, after: Buffer.from(file) }], 'after'),
  ).toMatchObject([
    { host: undefined, port: 80 },
    { host: '10.0.0.1', port: 81 },
    { host: '::1', port: 84 },
    { host: undefined, port: 85 },
    { host: undefined, port: 86 },
    { host: 'web.test', port: 87 },
    ...[8000, 8001, 8002].map((port) => ({ host: undefined, port })),
  ]);
});

test("an address that moves to another file isn't new", () => {
  const files = [
    { dest: 'a', before: Buffer.from('listen 80;'), after: Buffer.from('') },
    { dest: 'b', before: undefined, after: Buffer.from('listen 80;\nlisten 81;') },
  ];
  const [before, after] = [listenAddresses(spec, files, 'before'), listenAddresses(spec, files, 'after')];
  expect(addedAddresses({ before, after })).toEqual([{ host: undefined, port: 81, dest: 'b' }]);
});

test.each([
  [undefined, '127.0.0.1', true],
  [undefined, '::', true],
  [undefined, '::1', false],
  ['127.0.0.1', '0.0.0.0', true],
  ['127.0.0.1', '127.0.0.1', true],
  ['127.0.0.1', '127.0.0.2', false],
  ['::', '127.0.0.1', false],
  ['::', '::1', true],
  ['::1', '0.0.0.0', false],
  ['web.test', '0.0.0.0', true],
  ['web.test', '127.0.0.1', false],
])('%s conflicts with %s: %s', (host, address, expected) => {
  const listener = { protocol: 'tcp', address, port: 80, inode: 1 } as const;
  expect(conflicts({ host, port: 80 }, listener)).toBe(expected);
  expect(conflicts({ host, port: 81 }, listener)).toBe(false);
});
