import { expect, test } from 'vitest';
import type { HttpResponse, SendHttp } from '../../../../src/lib/io/http.js';
import { Prng } from '../../../../src/lib/prng.js';
import { Endpoints } from '../../../../src/server/proxy/endpoints.js';
import { Membership } from '../../../../src/server/proxy/membership.js';
import type { SavedCluster } from '../../../../src/server/proxy/saved-peers.js';
import { ManualClock } from '../../render/engine/rig.js';
import { LogLines } from './harness.js';

type Answer = HttpResponse | Error | 'silence';

class Rig {
  readonly clock = new ManualClock();
  readonly log = new LogLines();
  readonly endpoints = new Endpoints(5_000, {
    clock: this.clock,
    random: new Prng(1),
    log: this.log,
  });
  readonly saved: SavedCluster[] = [];
  readonly asked: string[] = [];
  /** By peer URL; others refuse the connection. */
  readonly answers: Record<string, Answer> = {};
  self = '';
  readonly membership: Membership;

  constructor(peerUrls: readonly string[], initial = peerUrls, clusterId?: string) {
    const send: SendHttp = async ({ url }) => {
      this.asked.push(url.href);
      const answer = this.answers[url.origin] ?? new Error('connect ECONNREFUSED');
      if (answer instanceof Error) throw answer;
      return answer === 'silence' ? undefined : answer;
    };
    this.membership = new Membership({ peerUrls, initial, clusterId }, this.endpoints, 30_000, {
      clock: this.clock,
      log: this.log,
      send,
      saved: { write: async (cluster) => void this.saved.push(cluster) },
      isSelf: async (url) => url === this.self,
    });
  }

  /** Lets the time pass, and then what became due. */
  async pass(ms: number): Promise<void> {
    this.clock.advance(ms);
    await this.clock.yield();
    await this.clock.yield();
  }
}

function members(...names: readonly string[]): HttpResponse {
  return membersOf('c1', ...names);
}

function membersOf(clusterId: string, ...names: readonly string[]): HttpResponse {
  const list = names.map((name) => ({
    peerURLs: [`http://${name}:2380`],
    clientURLs: [`http://${name}:2379`],
  }));
  return { status: 200, headers: { 'x-etcd-cluster-id': clusterId }, text: JSON.stringify(list) };
}

const A = 'http://a:2380';
const B = 'http://b:2380';

test('follows members that are replaced, and saves their peer URLs', async () => {
  const rig = new Rig([A]);
  rig.answers[A] = members('a', 'b');
  await rig.membership.refresh();
  expect([...rig.endpoints.all].sort()).toEqual(['http://a:2379', 'http://b:2379']);
  rig.answers[A] = new Error('gone');
  rig.answers[B] = members('b', 'c');
  await rig.pass(29_999);
  expect(rig.asked).toHaveLength(1);
  await rig.pass(1);
  expect([...rig.endpoints.all].sort()).toEqual(['http://b:2379', 'http://c:2379']);
  await rig.pass(30_000);
  expect(rig.saved).toEqual([
    { peerUrls: [A, B], clusterId: 'c1' },
    { peerUrls: [B, 'http://c:2380'], clusterId: 'c1' },
  ]);
  await rig.membership.close();
  expect(rig.clock.timers).toBe(0);
});

test('asks every second while no member can be used, and logs each problem once', async () => {
  const rig = new Rig([A, B]);
  rig.answers[B] = 'silence';
  await rig.membership.refresh();
  await rig.endpoints.asked;
  expect(rig.log.lines).toEqual([
    'proxy: no member names the others: http://a:2380: connect ECONNREFUSED; http://b:2380: no response within 5 s',
  ]);
  await rig.pass(1_000);
  await rig.pass(1_000);
  expect([rig.asked.length, rig.log.lines.length]).toEqual([6, 1]);
  rig.answers[B] = members('b');
  await rig.pass(1_000);
  expect(rig.endpoints.available).toEqual(['http://b:2379']);
  rig.endpoints.failed('http://b:2379', 'refused');
  rig.answers[B] = members('b', 'c');
  await rig.pass(1_000);
  expect(rig.endpoints.available).toEqual(['http://c:2379']);
  await rig.membership.close();
});

test('a saved list whose members are all gone is no dead end', async () => {
  const rig = new Rig(['http://old:2380'], [A]);
  rig.answers[A] = members('a');
  await rig.membership.refresh();
  expect(rig.endpoints.all).toEqual(['http://a:2379']);
  await rig.membership.close();
});

test.each([
  ['known from before', 'c1'],
  ['known since the first response', undefined],
])('configured members of another cluster are not used if the cluster is %s', async (_, clusterId) => {
  const rig = new Rig([A], [B], clusterId);
  if (clusterId === undefined) {
    rig.answers[A] = members('a');
    await rig.membership.refresh();
  }
  const [before, saved] = [rig.endpoints.all, [...rig.saved]];
  rig.answers[A] = new Error('gone');
  rig.answers[B] = membersOf('c2', 'b');
  await rig.membership.refresh();
  expect([rig.endpoints.all, rig.saved]).toEqual([before, saved]);
  expect(rig.log.lines.at(-1)).toBe(
    'proxy: no member names the others: http://b:2380: this member belongs to the cluster c2, but this proxy uses the cluster c1: to change the cluster, stop confetd and delete the directory proxy in its data directory',
  );
  rig.answers[B] = members('b');
  await rig.membership.refresh();
  expect(rig.endpoints.all).toEqual(['http://b:2379']);
  await rig.membership.close();
});

test('a cluster that was restored under a new ID at the same peer URLs stays in use', async () => {
  const rig = new Rig([A], [A], 'c1');
  rig.answers[A] = membersOf('c2', 'a');
  await rig.membership.refresh();
  expect(rig.endpoints.all).toEqual(['http://a:2379']);
  expect(rig.saved).toEqual([{ peerUrls: [A], clusterId: 'c2' }]);
  await rig.membership.close();
});

test('a client URL that leads to this proxy is not used', async () => {
  const rig = new Rig([A]);
  rig.self = 'http://b:2379';
  rig.answers[A] = members('a', 'b');
  await rig.membership.refresh();
  expect(rig.endpoints.all).toEqual(['http://a:2379']);
  expect(rig.log.lines.join()).toContain('http://b:2379 leads to this proxy: start the members with');
  await rig.membership.close();
});

test('a client URL without a port leads to the client port', async () => {
  const rig = new Rig([A]);
  const clientURLs = ['http://a', 'https://[::1]/', 'http://b:80', 'http://c:2379/'];
  rig.answers[A] = { status: 200, headers: {}, text: JSON.stringify([{ peerURLs: [A], clientURLs }]) };
  await rig.membership.refresh();
  expect([...rig.endpoints.all].sort()).toEqual([
    ...['http://a:2379', 'http://b:80', 'http://c:2379/', 'https://[::1]:2379'],
  ]);
  await rig.membership.close();
});

test('learners and members that have not started are not used', async () => {
  const rig = new Rig([A]);
  const list = [
    { peerURLs: [A], clientURLs: ['http://a:2379'] },
    { peerURLs: [B] },
    { peerURLs: ['http://c:2380'], clientURLs: ['http://c:2379'], isLearner: true },
  ];
  rig.answers[A] = { status: 200, headers: {}, text: JSON.stringify(list) };
  await rig.membership.refresh();
  expect(rig.endpoints.all).toEqual(['http://a:2379']);
  // The member that hasn't started yet is looked for earlier than usual.
  await rig.pass(5_000);
  expect(rig.asked.filter((url) => url === 'http://a:2380/members')).toHaveLength(2);
  await rig.membership.close();
});

test.each([
  ['', 'not a list of members'],
  ['<html>', 'not a list of members'],
  ['[]', 'not a list of members'],
  ['{"peerURLs":[]}', 'not a list of members'],
  ['[null]', 'not a list of members'],
  ['[{"peerURLs":["ftp://a"]}]', 'not a list of members'],
  ['[{"peerURLs":["http://a:1"],"clientURLs":["http://a:1/x"]}]', 'not a list of members'],
])('the response %j is refused', async (text, expected) => {
  const rig = new Rig([A]);
  rig.answers[A] = { status: 200, headers: {}, text };
  await rig.membership.refresh();
  expect(rig.log.lines.join()).toContain(expected);
  expect(rig.endpoints.all).toEqual([]);
  await rig.membership.close();
});
