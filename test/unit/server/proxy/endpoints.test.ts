import { expect, test } from 'vitest';
import { Endpoints } from '../../../../src/server/proxy/endpoints.ts';
import { Prng } from '../../../../src/store/raft/prng.ts';
import { ManualClock } from '../../../support/clocks.ts';
import { LogLines } from './harness.ts';

function endpoints(urls: readonly string[], seed = 1) {
  const deps = { clock: new ManualClock(), random: new Prng(seed), log: new LogLines() };
  const created = new Endpoints(5_000, deps);
  created.replace(urls);
  return { ...deps, endpoints: created };
}

test('a member that failed is used again after the failure wait', () => {
  const { clock, endpoints: members } = endpoints(['http://a:1', 'http://b:1']);
  let exhausted = 0;
  members.onExhausted = () => exhausted++;
  members.markFailed('http://a:1', 'refused');
  expect(members.available).toEqual(['http://b:1']);
  members.markFailed('http://b:1', 'refused');
  expect([members.available, exhausted]).toEqual([[], 1]);
  expect(members.unavailableReason).toContain('http://a:1');
  clock.advance(4_999);
  expect(members.available).toEqual([]);
  clock.advance(1);
  expect([...members.available].sort()).toEqual(['http://a:1', 'http://b:1']);
});

test('a refresh that changes nothing keeps the order and the failure state', () => {
  const { log, endpoints: members } = endpoints(['http://a:1', 'http://b:1', 'http://c:1']);
  const before = members.all;
  members.markFailed(before[0] ?? '', 'refused');
  members.replace([...before].reverse());
  expect(members.all).toEqual(before);
  expect(members.available).toEqual(before.slice(1));
  expect(log.lines).toHaveLength(2);
  members.replace(['http://d:1', 'http://d:1']);
  expect(members.available).toEqual(['http://d:1']);
});

test('many proxies spread over the members', () => {
  const urls = ['http://a:1', 'http://b:1', 'http://c:1'];
  const first = Array.from({ length: 60 }, (_, seed) => endpoints(urls, seed + 1).endpoints.available[0]);
  for (const url of urls) expect(first.filter((chosen) => chosen === url).length).toBeGreaterThan(8);
});

test('a deprioritized member is tried last, but is still tried', () => {
  const { endpoints: members } = endpoints(['http://a:1', 'http://b:1']);
  const [first = '', second = ''] = members.available;
  members.deprioritize(first);
  expect(members.available).toEqual([second, first]);
});
