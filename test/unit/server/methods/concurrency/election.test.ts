import { expect, test } from 'vitest';
import type { LeaderKey, LeaderResponse } from '../../../../../src/proto/generated/etcd_election.ts';
import { bytes, client, started, track } from './harness.ts';

const name = bytes('chief');

test('campaign waits for the leader to resign, and leader shows who leads', async () => {
  const { clock, methods, grant, until } = await started();
  const { Election } = methods;
  await expect(until(Election.leader({ name }))).rejects.toMatchObject({
    code: 'unknown',
    message: 'election: no leader',
  });
  await grant(1n);
  await grant(2n);
  const { leader } = await until(Election.campaign({ name, lease: 1n, value: bytes('anna') }));
  expect(leader).toEqual({ name, key: bytes('chief/1'), rev: 2, lease: 1n });
  const second = track(Election.campaign({ name, lease: 2n, value: bytes('bert') }));
  await clock.advance(10);
  expect(second).toEqual({});
  expect((await until(Election.leader({ name }))).kv?.value.toString()).toBe('anna');
  await until(Election.resign({ leader }));
  await clock.advance(10);
  expect(second.value?.leader).toMatchObject({ key: bytes('chief/2'), rev: 3 });
  expect((await until(Election.leader({ name }))).kv?.value.toString()).toBe('bert');
});

test('a leader proclaims values until it has resigned, and only for its own term', async () => {
  const { methods, grant, until } = await started();
  const { Election } = methods;
  await grant(1n);
  const { leader } = await until(Election.campaign({ name, lease: 1n, value: bytes('a') }));
  await until(Election.proclaim({ leader, value: bytes('b') }));
  const { kv } = await until(Election.leader({ name }));
  expect(kv).toMatchObject({ value: bytes('b'), lease: 1n });
  // Campaigns again with the same lease and another value.
  const again = await until(Election.campaign({ name, lease: 1n, value: bytes('c') }));
  expect(again.leader).toEqual(leader);
  expect((await until(Election.leader({ name }))).kv?.value.toString()).toBe('c');
  const notLeader = { code: 'unknown', message: 'election: not leader' };
  const other = { ...(leader as LeaderKey), rev: 1 };
  await expect(until(Election.proclaim({ leader: other, value: bytes('d') }))).rejects.toMatchObject(
    notLeader,
  );
  await until(Election.resign({ leader: other }));
  expect((await until(Election.leader({ name }))).kv?.value.toString()).toBe('c');
  await until(Election.resign({ leader }));
  await expect(until(Election.proclaim({ leader, value: bytes('d') }))).rejects.toMatchObject(notLeader);
  const missing = { code: 'unknown', message: '"leader" field must be provided' };
  await expect(until(Election.resign({ leader: undefined }))).rejects.toMatchObject(missing);
});

test('a candidate that disconnects is removed', async () => {
  const { clock, methods, grant, until, waiters } = await started();
  await grant(1n);
  await grant(2n);
  await until(methods.Election.campaign({ name, lease: 1n, value: bytes('a') }));
  const caller = client();
  const waiting = track(methods.Election.campaign({ name, lease: 2n, value: bytes('b') }, caller));
  await clock.advance(10);
  expect(await waiters('chief')).toEqual(['1', '2']);
  caller.disconnect();
  await clock.advance(10);
  expect(waiting.error).toMatchObject({ code: 'cancelled' });
  expect(await waiters('chief')).toEqual(['1']);
});

test('observers see the leader, its later values and the next leaders, also if they begin before the first', async () => {
  const { clock, methods, grant, until } = await started();
  const { Election } = methods;
  const seen: string[] = [];
  const abort = new AbortController();
  const caller = client();
  const observing = (async () => {
    const handler = await Election.observe(caller, { end: () => {} }).authorize({ name });
    const messages: AsyncIterable<LeaderResponse> = handler({ name }, caller, abort.signal);
    for await (const { header, kv } of messages) seen.push(`${header?.revision} ${String(kv?.value)}`);
  })();
  const ended = track(observing);
  await clock.advance(10);
  await grant(1n);
  await grant(2n);
  const { leader } = await until(Election.campaign({ name, lease: 1n, value: bytes('a') }));
  await clock.advance(10);
  await until(Election.proclaim({ leader, value: bytes('b') }));
  const second = Election.campaign({ name, lease: 2n, value: bytes('c') });
  await clock.advance(10);
  await until(Election.resign({ leader }));
  await until(second);
  await clock.advance(10);
  expect(seen).toEqual(['2 a', '3 b', '5 c']);
  expect(ended).toEqual({});
  abort.abort(new Error('enough'));
  await clock.advance(10);
  expect(ended.error).toEqual(new Error('enough'));
});
