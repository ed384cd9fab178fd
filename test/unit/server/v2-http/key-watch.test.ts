import { once } from 'node:events';
import { type ClientRequest, get, type IncomingMessage } from 'node:http';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import type { Watcher } from '../../../../src/store/mvcc/types.ts';
import type { V2Event, V2WatchSink, V2WatchSpec } from '../../../../src/store/v2/types.ts';
import { until } from '../../../support/until.ts';
import { Harness } from '../harness.ts';

/** A watcher on the member's side. */
class Watch implements Watcher {
  readonly spec: V2WatchSpec;
  readonly sink: V2WatchSink;
  readonly synced = true;
  readonly position = 0;
  onResume = (): void => {};
  isCancelled = false;

  constructor(spec: V2WatchSpec, sink: V2WatchSink) {
    this.spec = spec;
    this.sink = sink;
  }

  resume(): void {
    this.onResume();
  }

  cancel(): void {
    this.isCancelled = true;
  }
}

const set = (value: string): V2Event => ({
  action: 'set',
  node: { path: '/a', isDirectory: false, value: Buffer.from(value), createdIndex: 5, modifiedIndex: 5 },
  index: 5,
});
const SET = '{"action":"set","node":{"key":"/a","value":"1","modifiedIndex":5,"createdIndex":5}}\n';

describe('a v2 watch', () => {
  let harness: Harness;
  let watches: Watch[];
  beforeEach(async () => {
    watches = [];
    harness = await Harness.start();
    Object.assign(harness.member.v2, {
      watch: (spec: V2WatchSpec, sink: V2WatchSink) => {
        const watch = new Watch(spec, sink);
        watches.push(watch);
        return watch;
      },
    });
  });
  afterEach(() => harness.stop());

  /** Resolves when the headers have arrived. */
  const wait = async (
    query: string,
  ): Promise<{ request: ClientRequest; response: IncomingMessage; watch: Watch }> => {
    const request = get(`${harness.url}/v2/keys/a?wait=true&${query}`);
    request.on('error', () => {});
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    response.on('error', () => {});
    return { request, response, watch: watches.at(-1) as Watch };
  };
  const readText = async (response: IncomingMessage): Promise<string> => {
    let text = '';
    for await (const chunk of response.setEncoding('utf8')) text += chunk;
    return text;
  };

  test('sends the headers at once, and one event', async () => {
    const { response, watch } = await wait('recursive=true&waitIndex=7');
    expect(watch.spec).toEqual({ path: '/a', recursive: true, startIndex: 7 });
    expect(response.statusCode).toBe(200);
    expect(response.headers).toMatchObject({
      'content-type': 'application/json',
      'x-etcd-cluster-id': 'cdf818194e3a8c32',
      'x-etcd-index': '1',
      'x-raft-index': '3',
      'x-raft-term': '2',
    });
    expect(watch.sink.deliver(set('1'))).toBe(false);
    expect(await readText(response)).toBe(SET);
    await until(() => watch.isCancelled);
  });

  test('ends when the client disconnects', async () => {
    const { request, watch } = await wait('');
    request.destroy();
    await until(() => watch.isCancelled);
  });

  test('is rejected below the compacted revision, with the first available index', async () => {
    Object.assign(harness.member, { revision: 12, compacted: 10 });
    const response = await fetch(`${harness.url}/v2/keys/a?wait=true&waitIndex=9`);
    expect([response.status, response.headers.get('x-etcd-index')]).toEqual([400, '12']);
    expect(await response.json()).toEqual({
      errorCode: 401,
      message: 'The event in requested index is outdated and cleared',
      cause: 'the requested history has been cleared [10/9]',
      index: 12,
    });
    expect((await wait('waitIndex=10')).watch.spec.startIndex).toBe(10);
  });

  test('ends without an event if its position is compacted', async () => {
    const { response, watch } = await wait('');
    watch.sink.compacted(5);
    expect(await readText(response)).toBe('');
  });

  test('closes the connection at a shutdown, so that clients continue with another member', async () => {
    const waiting = [await wait(''), await wait('stream=true')];
    const completed = await wait('');
    completed.watch.sink.deliver(set('1'));
    const closed = harness.api.close();
    for (const { response } of waiting) await expect(readText(response)).rejects.toThrow('aborted');
    expect(await readText(completed.response)).toBe(SET);
    await closed;
  });

  test('streams events as fast as the client receives them', async () => {
    const { response, watch } = await wait('stream=true');
    expect(watch.sink.deliver(set('1'))).toBe(true);
    expect(watch.sink.deliver(set('1'))).toBe(true);
    const [first] = await once(response, 'data');
    expect(String(first)).toBe(SET + SET);
    response.pause();
    const large = set('x'.repeat(50_000));
    let delivered = 0;
    const feed = () => {
      do delivered++;
      while (watch.sink.deliver(large));
    };
    watch.onResume = feed;
    feed();
    const untilStalled = async () => {
      for (let before = -1; before !== delivered;) {
        before = delivered;
        for (let iteration = 0; iteration < 100; iteration++)
          await new Promise((resolve) => setImmediate(resolve));
      }
      return delivered;
    };
    // The buffers of both sockets are full.
    const full = await untilStalled();
    expect(full).toBeLessThan(1_000);
    response.resume();
    await until(() => delivered > 2 * full);
    response.destroy();
    await until(() => watch.isCancelled);
  });

  test('leaks no watcher if the client disconnects while its password is checked', async () => {
    const { authRules: rules } = harness.member;
    rules.set('root', []);
    let checked = (): void => {};
    rules.delay = new Promise((resolve) => {
      checked = resolve;
    });
    const identify = vi.spyOn(rules, 'identify');
    const request = get(`${harness.url}/v2/keys/a?wait=true`, { auth: 'root:secret' });
    request.on('error', () => {});
    await until(() => identify.mock.calls.length > 0);
    request.destroy();
    await until(() => harness.api.connections === 0);
    checked();
    const stats = await fetch(`${harness.url}/v2/stats/store`);
    expect(await stats.json()).toMatchObject({ watchers: 0 });
    expect(watches.filter(({ isCancelled }) => !isCancelled)).toEqual([]);
  });
});
