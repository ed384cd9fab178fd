import { expect, test } from 'vitest';
import type { HttpResponse } from '../../../../../src/lib/io/http.js';
import { silentLog } from '../../../../../src/lib/io/log.js';
import { type DiscoveryResult, discover } from '../../../../../src/store/cluster/discovery/discover.js';
import { ManualClock } from '../../../render/engine/rig.js';
import { FakeService } from './fake-service.js';

const URL_OF_A = 'http://a:2380';
/** The first 8 bytes of SHA-1(peer URL + URL of the token), as in etcd. */
const ID_OF_A = '39a7fb9a5d125d5d';

class Rig {
  readonly clock = new ManualClock();
  readonly lines: string[] = [];
  readonly stop = new AbortController();
  readonly service: FakeService;

  constructor(service = new FakeService('3')) {
    this.service = service;
  }

  member(name: string, peerUrls = [`http://${name}:2380`], url = FakeService.url): Promise<DiscoveryResult> {
    const keep = (_: object, message: string): void => void this.lines.push(message);
    const log = { ...silentLog, info: keep, warn: keep };
    return discover(
      { url, name, peerUrls },
      { send: this.service.send, clock: this.clock, log },
      this.stop.signal,
    );
  }

  /** Lets everything run that doesn't wait for time. */
  async settle(): Promise<void> {
    for (let turn = 0; turn < 20; turn++) await this.clock.yield();
  }
}

test('three members find each other and agree on the cluster; the fourth is told who they are', async () => {
  const rig = new Rig();
  const a = rig.member('a');
  await rig.settle();
  const b = rig.member('b', ['http://b:2381', 'http://b:2380']);
  const c = rig.member('c');
  const initialCluster = 'a=http://a:2380,b=http://b:2380,b=http://b:2381,c=http://c:2380';
  expect(await Promise.all([a, b, c])).toEqual([1, 2, 3].map(() => ({ kind: 'cluster', initialCluster })));
  const full = await rig.member('d');
  expect(full.kind === 'full' && full.members.map(({ name }) => name)).toEqual(['a', 'b', 'c']);
  expect(rig.service.entries.size).toBe(4);
});

test('the requests are those of etcd 3.4, in its order', async () => {
  const rig = new Rig(new FakeService('2'));
  const found = rig.member('a');
  await rig.settle();
  rig.service.put('ffff', 'b=http://b:2380');
  await found;
  const read = ['GET _config/size', 'GET '].map(
    (each) => `${each}?quorum=false&recursive=false&sorted=false`,
  );
  expect(rig.service.requests).toEqual([
    ...read,
    `PUT ${ID_OF_A}?prevExist=false a=${URL_OF_A}`,
    `GET ${ID_OF_A}?recursive=false&wait=true&waitIndex=5`,
    ...read,
    'GET ?recursive=true&wait=true&waitIndex=6',
    ...read,
  ]);
});

test('a member that was stopped while it waited goes on waiting', async () => {
  const rig = new Rig(new FakeService('2'));
  rig.service.put(ID_OF_A, `a=${URL_OF_A}`);
  const found = rig.member('a');
  await rig.settle();
  rig.service.put('ffff', 'b=http://b:2380');
  expect(await found).toMatchObject({ kind: 'cluster' });
  expect(rig.service.requests.filter((request) => request.startsWith('PUT'))).toEqual([]);
  expect(rig.lines[0]).toContain('was already registered; if another host has done that');
});

test('it retries after 4, 8, 16 … 64 s, and gives up at last', async () => {
  const rig = new Rig();
  rig.service.fault = () => new Error('connect ECONNREFUSED');
  const outcome = rig.member('a').catch((error: unknown) => error);
  for (const seconds of [4, 8, 16, 32, 64, 64]) {
    await rig.settle();
    expect(rig.lines.pop()).toBe(
      `discovery: error connecting to ${FakeService.url}, retrying in ${seconds} s: connect ECONNREFUSED`,
    );
    rig.clock.advance(seconds * 1_000);
  }
  for (let retry = 6; retry < 20; retry++) {
    await rig.settle();
    rig.clock.advance(64_000);
  }
  expect(await outcome).toMatchObject({
    code: 'unavailable',
    message: expect.stringContaining('after 20 retries'),
  });
});

test('it recovers from a service that is down, silent or overloaded for some time', async () => {
  const rig = new Rig(new FakeService('1'));
  const faults = [new Error('down'), 'silence', status(503, ''), status(500, '{"errorCode":300}')] as const;
  let next = 0;
  rig.service.fault = () => faults[next++];
  const found = rig.member('a');
  for (const seconds of [4, 8, 16, 32]) {
    await rig.settle();
    rig.clock.advance(seconds * 1_000);
  }
  expect(await found).toEqual({ kind: 'cluster', initialCluster: `a=${URL_OF_A}` });
});

test('a service that doesn’t hold requests open is asked every 4 s', async () => {
  const rig = new Rig(new FakeService('2'));
  rig.service.fault = ({ url }) =>
    url.search.includes('wait=') ? status(504, 'gateway timeout') : undefined;
  const found = rig.member('a');
  await rig.settle();
  const asked = rig.service.requests.length;
  rig.clock.advance(3_999);
  await rig.settle();
  expect(rig.service.requests).toHaveLength(asked);
  rig.service.put('ffff', 'b=http://b:2380');
  rig.clock.advance(1);
  expect(await found).toMatchObject({ kind: 'cluster' });
});

test('a service that accepts an entry but never lists it is not asked without a pause', async () => {
  const rig = new Rig();
  const empty = status(200, '{"node":{"key":"/t","dir":true}}');
  rig.service.fault = ({ url }) => (url.pathname.endsWith('/t') ? empty : undefined);
  void rig.member('a').catch(() => {});
  await rig.settle();
  expect(rig.lines).toEqual([expect.stringContaining("doesn't list the entry")]);
  expect(rig.service.requests.length).toBeLessThan(10);
  rig.stop.abort();
});

test('waiting ends when the signal aborts', async () => {
  const rig = new Rig();
  const found = rig.member('a');
  await rig.settle();
  rig.stop.abort(new Error('stopped'));
  await expect(found).rejects.toThrow('stopped');
});

const prepared = (size: string | undefined, entries: Readonly<Record<string, string>> = {}): FakeService => {
  const service = new FakeService(size);
  for (const [id, value] of Object.entries(entries)) service.put(id, value);
  return service;
};

test.each([
  ['no size', prepared(undefined), 'curl -X PUT http://svc:2379/v2/keys/t/_config/size -d value=3'],
  ['a size that is none', prepared('many'), '_config/size is "many": expected the number of members'],
  ['a size of zero', prepared('0'), '_config/size is "0"'],
  ['an entry that is none', prepared('3', { x: 'hello' }), 'curl -X DELETE http://svc:2379/v2/keys/t/x'],
  [
    'the same name',
    prepared('3', { x: 'a=http://b:2380' }),
    'two members have the name a: a=http://b:2380 and',
  ],
  ['the same URL', prepared('3', { x: 'b=http://a:2380' }), 'two members have the URL http://a:2380'],
  [
    'a new name',
    prepared('3', { [ID_OF_A]: 'z=http://a:2380' }),
    'z=http://a:2380 is already registered, but',
  ],
])('%s: the error says what to do, and nothing is registered', async (_, service, sentence) => {
  const before = service.entries.size;
  const outcome = await new Rig(service).member('a').catch((error: unknown) => error);
  expect(outcome).toMatchObject({ code: 'usage', message: expect.stringContaining(sentence) });
  expect(service.entries.size).toBe(before);
});

test.each(['404 page not found', '<html>', '[]', '{}', 'null', '{"node":7}', '{"errorCode":"x"}'])(
  'the answer %j is refused',
  async (text) => {
    const rig = new Rig();
    rig.service.fault = () => status(404, text);
    await expect(rig.member('a')).rejects.toThrow(
      /expected a directory of etcd's v2 API; compare --discovery/,
    );
  },
);

test.each(['svc:2379/v2/keys/t', 'http://svc:2379', 'http://svc:2379/', 'ftp://svc/t', 'http://s vc/t'])(
  '%s is no token',
  async (url) => {
    await expect(new Rig().member('a', undefined, url)).rejects.toThrow(
      'expected the URL of a token, such as',
    );
  },
);

test('a password in the URL is not shown', async () => {
  const rig = new Rig();
  rig.service.fault = () => new Error('down');
  void rig.member('a', undefined, 'http://me:secret@svc:2379/v2/keys/t').catch(() => {});
  await rig.settle();
  expect(rig.lines.join()).toContain('http://me@svc:2379/v2/keys/t');
  rig.stop.abort();
});

function status(code: number, text: string): HttpResponse {
  return { status: code, headers: {}, text };
}
