import { expect, test } from 'vitest';
import type { HttpResponse, SendHttp } from '../../../../src/lib/io/http.ts';
import { Endpoints } from '../../../../src/server/proxy/endpoints.ts';
import { MembershipTracker } from '../../../../src/server/proxy/membership.ts';
import type { SavedCluster } from '../../../../src/server/proxy/saved-peers.ts';
import { Prng } from '../../../../src/store/raft/prng.ts';
import { ManualClock } from '../../../support/clocks.ts';
import { LogLines } from './harness.ts';

type StubResponse = HttpResponse | Error | 'timeout';

class MembershipHarness {
  readonly clock = new ManualClock();
  readonly log = new LogLines();
  readonly endpoints = new Endpoints(5_000, {
    clock: this.clock,
    random: new Prng(1),
    log: this.log,
  });
  readonly saved: SavedCluster[] = [];
  readonly requested: string[] = [];
  /** The response of each peer URL. Connections to other URLs fail. */
  readonly responses: Record<string, StubResponse> = {};
  self = '';
  readonly membership: MembershipTracker;

  constructor(peerUrls: readonly string[], initial = peerUrls, clusterId?: string) {
    const send: SendHttp = async ({ url }) => {
      this.requested.push(url.href);
      const response = this.responses[url.origin] ?? new Error('connect ECONNREFUSED');
      if (response instanceof Error) throw response;
      return response === 'timeout' ? undefined : response;
    };
    this.membership = new MembershipTracker({ peerUrls, initial, clusterId }, this.endpoints, 30_000, {
      clock: this.clock,
      log: this.log,
      send,
      saved: { write: async (cluster) => void this.saved.push(cluster) },
      isSelf: async (url) => url === this.self,
    });
  }

  /** Advances the clock, and waits for the work that became due. */
  async advance(ms: number): Promise<void> {
    this.clock.advance(ms);
    await this.clock.yield();
    await this.clock.yield();
  }
}

function members(...names: readonly string[]): HttpResponse {
  return clusterMembers('c1', ...names);
}

function clusterMembers(clusterId: string, ...names: readonly string[]): HttpResponse {
  const list = names.map((name) => ({
    peerURLs: [`http://${name}:2380`],
    clientURLs: [`http://${name}:2379`],
  }));
  return { status: 200, headers: { 'x-etcd-cluster-id': clusterId }, text: JSON.stringify(list) };
}

const A = 'http://a:2380';
const B = 'http://b:2380';

test('follows members that are replaced, and saves their peer URLs', async () => {
  const harness = new MembershipHarness([A]);
  harness.responses[A] = members('a', 'b');
  await harness.membership.refresh();
  expect([...harness.endpoints.all].sort()).toEqual(['http://a:2379', 'http://b:2379']);
  harness.responses[A] = new Error('gone');
  harness.responses[B] = members('b', 'c');
  await harness.advance(29_999);
  expect(harness.requested).toHaveLength(1);
  await harness.advance(1);
  expect([...harness.endpoints.all].sort()).toEqual(['http://b:2379', 'http://c:2379']);
  await harness.advance(30_000);
  expect(harness.saved).toEqual([
    { peerUrls: [A, B], clusterId: 'c1' },
    { peerUrls: [B, 'http://c:2380'], clusterId: 'c1' },
  ]);
  await harness.membership.close();
  expect(harness.clock.timers).toBe(0);
});

test('refreshes every second while no member is available, and logs each problem once', async () => {
  const harness = new MembershipHarness([A, B]);
  harness.responses[B] = 'timeout';
  await harness.membership.refresh();
  await harness.endpoints.initialized;
  expect(harness.log.lines).toEqual([
    "proxy: can't fetch the member list: http://a:2380: connect ECONNREFUSED; http://b:2380: no response within 5 s",
  ]);
  await harness.advance(1_000);
  await harness.advance(1_000);
  expect([harness.requested.length, harness.log.lines.length]).toEqual([6, 1]);
  harness.responses[B] = members('b');
  await harness.advance(1_000);
  expect(harness.endpoints.available).toEqual(['http://b:2379']);
  harness.endpoints.markFailed('http://b:2379', 'refused');
  harness.responses[B] = members('b', 'c');
  await harness.advance(1_000);
  expect(harness.endpoints.available).toEqual(['http://c:2379']);
  await harness.membership.close();
});

test('falls back to the initial members if all saved ones are gone', async () => {
  const harness = new MembershipHarness(['http://old:2380'], [A]);
  harness.responses[A] = members('a');
  await harness.membership.refresh();
  expect(harness.endpoints.all).toEqual(['http://a:2379']);
  await harness.membership.close();
});

test.each([
  ['known from before', 'c1'],
  ['known since the first response', undefined],
])('configured members of another cluster are not used if the cluster is %s', async (_, clusterId) => {
  const harness = new MembershipHarness([A], [B], clusterId);
  if (clusterId === undefined) {
    harness.responses[A] = members('a');
    await harness.membership.refresh();
  }
  const [before, saved] = [harness.endpoints.all, [...harness.saved]];
  harness.responses[A] = new Error('gone');
  harness.responses[B] = clusterMembers('c2', 'b');
  await harness.membership.refresh();
  expect([harness.endpoints.all, harness.saved]).toEqual([before, saved]);
  expect(harness.log.lines.at(-1)).toBe(
    "proxy: can't fetch the member list: http://b:2380: this member belongs to the cluster c2, but this proxy uses the cluster c1: to change the cluster, stop confetd and delete the directory proxy in its data directory",
  );
  harness.responses[B] = members('b');
  await harness.membership.refresh();
  expect(harness.endpoints.all).toEqual(['http://b:2379']);
  await harness.membership.close();
});

test('a cluster that was restored under a new ID at the same peer URLs stays in use', async () => {
  const harness = new MembershipHarness([A], [A], 'c1');
  harness.responses[A] = clusterMembers('c2', 'a');
  await harness.membership.refresh();
  expect(harness.endpoints.all).toEqual(['http://a:2379']);
  expect(harness.saved).toEqual([{ peerUrls: [A], clusterId: 'c2' }]);
  await harness.membership.close();
});

test('a client URL that leads to this proxy is not used', async () => {
  const harness = new MembershipHarness([A]);
  harness.self = 'http://b:2379';
  harness.responses[A] = members('a', 'b');
  await harness.membership.refresh();
  expect(harness.endpoints.all).toEqual(['http://a:2379']);
  expect(harness.log.lines.join()).toContain('http://b:2379 leads to this proxy: start the members with');
  await harness.membership.close();
});

test('a client URL without a port leads to the client port', async () => {
  const harness = new MembershipHarness([A]);
  const clientURLs = ['http://a', 'https://[::1]/', 'http://b:80', 'http://c:2379/'];
  harness.responses[A] = { status: 200, headers: {}, text: JSON.stringify([{ peerURLs: [A], clientURLs }]) };
  await harness.membership.refresh();
  expect([...harness.endpoints.all].sort()).toEqual([
    ...['http://a:2379', 'http://b:80', 'http://c:2379/', 'https://[::1]:2379'],
  ]);
  await harness.membership.close();
});

test('learners and members that have not started are not used', async () => {
  const harness = new MembershipHarness([A]);
  const list = [
    { peerURLs: [A], clientURLs: ['http://a:2379'] },
    { peerURLs: [B] },
    { peerURLs: ['http://c:2380'], clientURLs: ['http://c:2379'], isLearner: true },
  ];
  harness.responses[A] = { status: 200, headers: {}, text: JSON.stringify(list) };
  await harness.membership.refresh();
  expect(harness.endpoints.all).toEqual(['http://a:2379']);
  // While a member hasn't started, the list is refreshed earlier than usual.
  await harness.advance(5_000);
  expect(harness.requested.filter((url) => url === 'http://a:2380/members')).toHaveLength(2);
  await harness.membership.close();
});

test.each([
  ['', 'not a list of members'],
  ['<html>', 'not a list of members'],
  ['[]', 'not a list of members'],
  ['{"peerURLs":[]}', 'not a list of members'],
  ['[null]', 'not a list of members'],
  ['[{"peerURLs":["ftp://a"]}]', 'not a list of members'],
  ['[{"peerURLs":["http://a:1"],"clientURLs":["http://a:1/x"]}]', 'not a list of members'],
])('the response %j is rejected', async (text, expected) => {
  const harness = new MembershipHarness([A]);
  harness.responses[A] = { status: 200, headers: {}, text };
  await harness.membership.refresh();
  expect(harness.log.lines.join()).toContain(expected);
  expect(harness.endpoints.all).toEqual([]);
  await harness.membership.close();
});
