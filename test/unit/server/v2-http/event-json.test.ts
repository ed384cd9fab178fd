import { expect, test } from 'vitest';
import { eventJson } from '../../../../src/server/v2-http/event-json.ts';
import type { V2Event, V2Node } from '../../../../src/store/v2/types.ts';

const file = (path: string, value: string | Buffer, more: Partial<V2Node> = {}): V2Node => ({
  path,
  isDirectory: false,
  value: Buffer.from(value as string),
  createdIndex: 4,
  modifiedIndex: 5,
  ...more,
});
const json = (event: Omit<V2Event, 'index'>, nowMs = 0) =>
  [...eventJson({ ...event, index: 9 }, nowMs)].join('');

test('an event has the fields of etcd, in its order and with its escapes', () => {
  const node = file('/\xe4\xb8\xad<', Buffer.from('"\n\u2028&\x7f'), { expiresAtMs: 1_500 });
  const previous = { ...file('/a', Buffer.from([0xff])), expiresAtMs: 500 };
  expect(json({ action: 'set', node, previous }, 500)).toBe(
    '{"action":"set","node":{"key":"/中\\u003c","value":"\\"\\n\\u2028\\u0026\x7f",' +
      '"expiration":"1970-01-01T00:00:01.5Z","ttl":1,"modifiedIndex":5,"createdIndex":4},' +
      '"prevNode":{"key":"/a","value":"\ufffd","expiration":"1970-01-01T00:00:00.5Z","modifiedIndex":5,"createdIndex":4}}\n',
  );
});

test('an expired node has no TTL', () => {
  const gone: V2Node = { path: '/a', isDirectory: false, createdIndex: 4, modifiedIndex: 6 };
  const event = { action: 'expire', node: gone, previous: file('/a', '1', { expiresAtMs: 5_000 }) } as const;
  expect(JSON.parse(json(event, 4_900)).prevNode).toEqual({
    key: '/a',
    value: '1',
    expiration: '1970-01-01T00:00:05Z',
    modifiedIndex: 5,
    createdIndex: 4,
  });
});

test('a listing is nested; an empty directory has no nodes', () => {
  const directory = (path: string, nodes: readonly V2Node[] | undefined, index: number): V2Node => ({
    path,
    isDirectory: true,
    createdIndex: index,
    modifiedIndex: index,
    ...(nodes === undefined ? {} : { nodes }),
  });
  const root = directory(
    '/',
    [
      directory('/a', [directory('/a/b', [file('/a/b/c', '1')], 2), file('/a/d', '')], 2),
      directory('/e', [], 3),
    ],
    0,
  );
  const read = JSON.parse(json({ action: 'get', node: root }));
  const indexes = { modifiedIndex: 5, createdIndex: 4 };
  expect(read).toEqual({
    action: 'get',
    node: {
      dir: true,
      nodes: [
        {
          key: '/a',
          dir: true,
          nodes: [
            {
              key: '/a/b',
              dir: true,
              nodes: [{ key: '/a/b/c', value: '1', ...indexes }],
              modifiedIndex: 2,
              createdIndex: 2,
            },
            { key: '/a/d', value: '', ...indexes },
          ],
          modifiedIndex: 2,
          createdIndex: 2,
        },
        { key: '/e', dir: true, modifiedIndex: 3, createdIndex: 3 },
      ],
    },
  });
});

test('a large listing is generated in chunks', () => {
  const nodes = Array.from({ length: 5_000 }, (_, number) => file(`/${number}`, 'x'.repeat(100)));
  const node: V2Node = { path: '/', isDirectory: true, createdIndex: 0, modifiedIndex: 0, nodes };
  const chunks = [...eventJson({ action: 'get', node, index: 9 }, 0)];
  expect(chunks.length).toBeGreaterThan(10);
  expect(Math.max(...chunks.map(({ length }) => length))).toBeLessThan(70_000);
  expect(JSON.parse(chunks.join('')).node.nodes).toHaveLength(5_000);
});
