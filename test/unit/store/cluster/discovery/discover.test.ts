import { expect, test } from 'vitest';
import type { HttpResponse } from '../../../../../src/lib/io/http.ts';
import { silentLog } from '../../../../../src/lib/io/log.ts';
import { type DiscoveryResult, discover } from '../../../../../src/store/cluster/discovery/discover.ts';
import { ManualClock } from '../../../../support/clocks.ts';
import { FakeService } from './fake-service.ts';

const URL_OF_A = 'http://a:2380';
/** The first 8 bytes of SHA-1(peer URL + URL of the token), as in etcd. */
const ID_OF_A = '39a7fb9a5d125d5d';

class Fixture {
  readonly clock = new ManualClock();
  readonly lines: string[] = [];
  readonly stop = new AbortController();
  readonly service: FakeService;

  constructor(service = new FakeService('3')) {
    this.service = service;
  }

  member(name: string, peerUrls = [`http://${name}:2380`], url = FakeService.url): Promise<DiscoveryResult> {
    const record = (_: object, message: string): void => void this.lines.push(message);
    const log = { ...silentLog, info: record, warn: record };
    return discover(
      { url, name, peerUrls },
      { send: this.service.send, clock: this.clock, log },
      this.stop.signal,
    );
  }

  /** Lets everything run that doesn't wait for time. */
  async flush(): Promise<void> {
    for (let iteration = 0; iteration < 20; iteration++) await this.clock.yield();
  }
}

test('three members agree on the cluster; a fourth learns that it is full', async () => {
  const fixture = new Fixture();
  const a = fixture.member('a');
  await fixture.flush();
  const b = fixture.member('b', ['http://b:2381', 'http://b:2380']);
  const c = fixture.member('c');
  const initialCluster = 'a=http://a:2380,b=http://b:2380,b=http://b:2381,c=http://c:2380';
  expect(await Promise.all([a, b, c])).toEqual([1, 2, 3].map(() => ({ kind: 'cluster', initialCluster })));
  const full = await fixture.member('d');
  expect(full.kind === 'full' && full.members.map(({ name }) => name)).toEqual(['a', 'b', 'c']);
  expect(fixture.service.entries.size).toBe(4);
});

test('the requests are those of etcd 3.4, in its order', async () => {
  const fixture = new Fixture(new FakeService('2'));
  const found = fixture.member('a');
  await fixture.flush();
  fixture.service.put('ffff', 'b=http://b:2380');
  await found;
  const read = ['GET _config/size', 'GET '].map(
    (request) => `${request}?quorum=false&recursive=false&sorted=false`,
  );
  expect(fixture.service.requests).toEqual([
    ...read,
    `PUT ${ID_OF_A}?prevExist=false a=${URL_OF_A}`,
    `GET ${ID_OF_A}?recursive=false&wait=true&waitIndex=5`,
    ...read,
    'GET ?recursive=true&wait=true&waitIndex=6',
    ...read,
  ]);
});

test('a member that was stopped while it waited resumes waiting', async () => {
  const fixture = new Fixture(new FakeService('2'));
  fixture.service.put(ID_OF_A, `a=${URL_OF_A}`);
  const found = fixture.member('a');
  await fixture.flush();
  fixture.service.put('ffff', 'b=http://b:2380');
  expect(await found).toMatchObject({ kind: 'cluster' });
  expect(fixture.service.requests.filter((request) => request.startsWith('PUT'))).toEqual([]);
  expect(fixture.lines[0]).toContain('was already registered; if another host has done that');
});

test('retries after 4, 8, 16 … 64 s, and finally gives up', async () => {
  const fixture = new Fixture();
  fixture.service.fault = () => new Error('connect ECONNREFUSED');
  const outcome = fixture.member('a').catch((error: unknown) => error);
  for (const seconds of [4, 8, 16, 32, 64, 64]) {
    await fixture.flush();
    expect(fixture.lines.pop()).toBe(
      `discovery: error connecting to ${FakeService.url}, retrying in ${seconds} s: connect ECONNREFUSED`,
    );
    fixture.clock.advance(seconds * 1_000);
  }
  for (let retry = 6; retry < 20; retry++) {
    await fixture.flush();
    fixture.clock.advance(64_000);
  }
  expect(await outcome).toMatchObject({
    code: 'unavailable',
    message: expect.stringContaining('after 20 retries'),
  });
});

test('recovers from a service that is down, unresponsive or overloaded for some time', async () => {
  const fixture = new Fixture(new FakeService('1'));
  const faults = [new Error('down'), 'timeout', status(503, ''), status(500, '{"errorCode":300}')] as const;
  let next = 0;
  fixture.service.fault = () => faults[next++];
  const found = fixture.member('a');
  for (const seconds of [4, 8, 16, 32]) {
    await fixture.flush();
    fixture.clock.advance(seconds * 1_000);
  }
  expect(await found).toEqual({ kind: 'cluster', initialCluster: `a=${URL_OF_A}` });
});

test('a service without long polling is polled every 4 s', async () => {
  const fixture = new Fixture(new FakeService('2'));
  fixture.service.fault = ({ url }) =>
    url.search.includes('wait=') ? status(504, 'gateway timeout') : undefined;
  const found = fixture.member('a');
  await fixture.flush();
  const requestCount = fixture.service.requests.length;
  fixture.clock.advance(3_999);
  await fixture.flush();
  expect(fixture.service.requests).toHaveLength(requestCount);
  fixture.service.put('ffff', 'b=http://b:2380');
  fixture.clock.advance(1);
  expect(await found).toMatchObject({ kind: 'cluster' });
});

test('a service that accepts an entry but never lists it is not polled in a tight loop', async () => {
  const fixture = new Fixture();
  const empty = status(200, '{"node":{"key":"/t","dir":true}}');
  fixture.service.fault = ({ url }) => (url.pathname.endsWith('/t') ? empty : undefined);
  void fixture.member('a').catch(() => {});
  await fixture.flush();
  expect(fixture.lines).toEqual([expect.stringContaining("doesn't list the entry")]);
  expect(fixture.service.requests.length).toBeLessThan(10);
  fixture.stop.abort();
});

test('waiting ends when the signal aborts', async () => {
  const fixture = new Fixture();
  const found = fixture.member('a');
  await fixture.flush();
  fixture.stop.abort(new Error('stopped'));
  await expect(found).rejects.toThrow('stopped');
});

const prepared = (size: string | undefined, entries: Readonly<Record<string, string>> = {}): FakeService => {
  const service = new FakeService(size);
  for (const [id, value] of Object.entries(entries)) service.put(id, value);
  return service;
};

test.each([
  ['no size', prepared(undefined), 'curl -X PUT http://svc:2379/v2/keys/t/_config/size -d value=3'],
  ['a size that is not a number', prepared('many'), '_config/size is "many": expected the number of members'],
  ['a size of zero', prepared('0'), '_config/size is "0"'],
  ['a malformed entry', prepared('3', { x: 'hello' }), 'curl -X DELETE http://svc:2379/v2/keys/t/x'],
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
])('%s: the error says what to do, and nothing is registered', async (_, service, message) => {
  const before = service.entries.size;
  const outcome = await new Fixture(service).member('a').catch((error: unknown) => error);
  expect(outcome).toMatchObject({ code: 'usage', message: expect.stringContaining(message) });
  expect(service.entries.size).toBe(before);
});

test.each(['404 page not found', '<html>', '[]', '{}', 'null', '{"node":7}', '{"errorCode":"x"}'])(
  'the response %j is rejected',
  async (text) => {
    const fixture = new Fixture();
    fixture.service.fault = () => status(404, text);
    await expect(fixture.member('a')).rejects.toThrow(
      /expected a directory of etcd's v2 API; compare --discovery/,
    );
  },
);

test.each(['svc:2379/v2/keys/t', 'http://svc:2379', 'http://svc:2379/', 'ftp://svc/t', 'http://s vc/t'])(
  '%s is not a valid token URL',
  async (url) => {
    await expect(new Fixture().member('a', undefined, url)).rejects.toThrow(
      'expected the URL of a token, such as',
    );
  },
);

test('a password in the URL is not shown', async () => {
  const fixture = new Fixture();
  fixture.service.fault = () => new Error('down');
  void fixture.member('a', undefined, 'http://me:secret@svc:2379/v2/keys/t').catch(() => {});
  await fixture.flush();
  expect(fixture.lines.join()).toContain('http://me@svc:2379/v2/keys/t');
  fixture.stop.abort();
});

function status(code: number, text: string): HttpResponse {
  return { status: code, headers: {}, text };
}
