import { createClient } from '@redis/client';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { openSource } from '../../../src/backends/registry.ts';
import type { Source } from '../../../src/backends/source.ts';
import { bytesOf } from '../../../src/lib/text/byte-text.ts';
import { peer } from '../../support/peers.ts';
import { type Redis, startRedis } from '../../support/redis.ts';
import { deps } from '../../unit/backends/deps.ts';
import { Recorder } from '../../unit/backends/recorder.ts';

const { signal } = new AbortController();

function source(
  node: string,
  options: { separator?: string; password?: string; watch?: boolean; intervalMs?: number } = {},
): Promise<Source> {
  const { separator = '/', password = '', watch = true, intervalMs = 600_000 } = options;
  return openSource(
    { type: 'redis', nodes: [node], username: '', password, separator, watch, intervalMs },
    deps,
  );
}

async function keys(
  node: string,
  subtrees: readonly string[],
  options?: Parameters<typeof source>[1],
): Promise<Record<string, string>> {
  const opened = await source(node, options);
  try {
    const { pairs } = await opened.load(subtrees, signal);
    return Object.fromEntries(pairs.map(({ key, value }) => [key, value]));
  } finally {
    await opened.close();
  }
}

describe.skipIf(peer('redis-server') === undefined)('redis', () => {
  let redis: Redis;
  beforeAll(async () => {
    redis = await startRedis();
  });
  afterAll(() => redis?.stop());
  beforeEach(async () => {
    await redis.command('FLUSHALL');
  });

  test("preserves the bytes of keys, values and hash fields that aren't UTF-8", async () => {
    const bytes = (text: string) => Buffer.from(text, 'latin1');
    const client = createClient({ url: `redis://${redis.node}` });
    await client.connect();
    await client.set(bytes('/b/\xff'), bytes('\x80\n\0'));
    await client.set(bytes('/b/\xfe'), bytes('other'));
    await client.hSet('/b/hash', bytes('f\xe9'), bytes('v\xe9'));
    client.destroy();
    const found = Object.entries(await keys(redis.node, ['/b'])).map(([key, value]) =>
      [key, value].map((text) => bytesOf(text).toString('latin1')),
    );
    expect(Object.fromEntries(found)).toEqual({
      '/b/\xff': '\x80\n\0',
      '/b/\xfe': 'other',
      '/b/hash/f\xe9': 'v\xe9',
    });
  });

  test('maps strings to keys and hashes to directories, and ignores other types', async () => {
    await redis.put('/app/port', '80');
    await redis.put('/app/empty', '');
    await redis.put('/application', 'another');
    await redis.command('HSET', '/app/db', 'host', 'here', 'name', 'héllo');
    await redis.command('RPUSH', '/app/list', 'a');
    expect(await keys(redis.node, ['/app'])).toEqual({
      '/app/db/host': 'here',
      '/app/db/name': 'héllo',
      '/app/empty': '',
      '/app/port': '80',
    });
    expect(await keys(redis.node, [''])).toHaveProperty('/application', 'another');
    expect(await keys(redis.node, ['/app/db', '/app/port'])).toEqual({
      '/app/db/host': 'here',
      '/app/db/name': 'héllo',
      '/app/port': '80',
    });
  });

  test('maps the separator to a slash, and treats glob characters literally', async () => {
    await redis.put('app:port', '80');
    await redis.put('app:a*b:x', '1');
    await redis.put('app:acb:x', '2');
    expect(await keys(redis.node, ['/app'], { separator: ':' })).toEqual({
      '/app/a*b/x': '1',
      '/app/acb/x': '2',
      '/app/port': '80',
    });
    expect(await keys(redis.node, ['/app/a*b'], { separator: ':' })).toEqual({ '/app/a*b/x': '1' });
  });

  test('a database number after the address selects that keyspace', async () => {
    await redis.put('/app/a', 'zero');
    await redis.command('SELECT', '4');
    await redis.put('/app/a', 'four');
    await redis.command('SELECT', '0');
    expect(await keys(`${redis.node}/4`, ['/app'])).toEqual({ '/app/a': 'four' });
    expect(await keys(redis.node, ['/app'])).toEqual({ '/app/a': 'zero' });
  });

  test('loads all of 3,000 keys, which takes several scans', async () => {
    const args = Array.from({ length: 3_000 }, (_, at) => [`/many/${at}`, String(at)]).flat();
    await redis.command('MSET', ...args);
    expect(Object.keys(await keys(redis.node, ['/many']))).toHaveLength(3_000);
  });

  test('reports changes of subscribed keys immediately, and ignores other keys', async () => {
    await redis.put('/app/a', '1');
    const opened = await source(redis.node);
    const recorder = new Recorder();
    const subscription = opened.subscribe(['/app'], recorder);
    await recorder.until(() => recorder.state.get('/app/a') === '1');
    expect(recorder.connections).toEqual([redis.node]);
    await redis.put('/app/a', '2');
    await recorder.until(() => recorder.state.get('/app/a') === '2');
    await redis.command('HSET', '/app/h', 'f', 'x');
    await recorder.until(() => recorder.state.get('/app/h/f') === 'x');
    await redis.put('/other', 'x');
    await redis.delete('/app/a');
    await recorder.until(() => !recorder.state.has('/app/a'));
    expect(recorder.state.has('/other')).toBe(false);
    expect(recorder.snapshots).toHaveLength(1);
    await subscription.close();
    await opened.close();
  });

  test('polls without keyspace notifications, and says how to enable them', async () => {
    await redis.command('CONFIG', 'SET', 'notify-keyspace-events', '');
    try {
      const opened = await source(redis.node, { intervalMs: 50 });
      const recorder = new Recorder();
      const subscription = opened.subscribe(['/app'], recorder);
      await recorder.until(() => recorder.snapshots.length === 1);
      expect(recorder.connections[0]).toContain('notify-keyspace-events KEA');
      await redis.put('/app/a', '2');
      await recorder.until(() => recorder.state.get('/app/a') === '2');
      await subscription.close();
      await opened.close();
    } finally {
      await redis.command('CONFIG', 'SET', 'notify-keyspace-events', 'KEA');
    }
  });

  test('explains a wrong password and an unreachable node', async () => {
    const secured = await startRedis('--requirepass', 'sesame');
    await secured.put('/a', '1');
    expect(await keys(secured.node, ['/a'], { password: 'sesame' })).toEqual({ '/a': '1' });
    await expect(keys(secured.node, ['/a'])).rejects.toThrow(
      new RegExp(`^redis \\(${secured.node}\\): .*NOAUTH.*--password`),
    );
    await expect(keys(secured.node, ['/a'], { password: 'x' })).rejects.toThrow('--password');
    await secured.stop();
    await expect(keys('127.0.0.1:1', ['/a'])).rejects.toThrow(
      'redis (127.0.0.1:1): 127.0.0.1:1: nothing listens there',
    );
  });
});

describe.skipIf(peer('redis-server') === undefined)('a Redis restart', () => {
  test('is reported as one disconnection, and the changes are delivered after reconnecting', async () => {
    const redis = await startRedis();
    await redis.put('/app/a', '1');
    await redis.put('/app/b', '1');
    const opened = await source(redis.node);
    const recorder = new Recorder();
    opened.subscribe(['/app'], recorder);
    await recorder.until(() => recorder.state.size === 2);
    await redis.kill();
    await recorder.until(() => recorder.disconnections.length === 1);
    expect(recorder.disconnections[0]).toContain(`redis (${redis.node})`);
    expect(recorder.state.get('/app/a')).toBe('1');
    await redis.restart();
    await redis.put('/app/a', '2');
    await recorder.until(() => recorder.state.get('/app/a') === '2');
    await recorder.until(() => !recorder.state.has('/app/b'));
    expect([recorder.disconnections.length, recorder.connections.length]).toEqual([1, 2]);
    await opened.close();
    await redis.stop();
  });
});
