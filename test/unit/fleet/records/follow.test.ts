import { expect, test } from 'vitest';
import { withPrefix } from '../../../../src/fleet/api.ts';
import { follow } from '../../../../src/fleet/records/follow.ts';
import { logTo } from '../../../../src/lib/io/log.ts';
import { DeleteRangeRequest } from '../../../../src/proto/generated/etcd_rpc.ts';
import { bytes, put } from '../../store/member/single-member.ts';
import { fleetStore } from '../support.ts';

test('has the keys of the range after changes, and reads them again after an interruption', async () => {
  const { clock, member, random, connect } = await fleetStore();
  const connection = connect();
  const stop = new AbortController();
  const seen: string[] = [];
  await clock.until(member.put(put('/a/1', 'x')));
  const done = follow(
    withPrefix('/a/'),
    {
      update: (entries, changes) => seen.push(`${changes ? 'watch' : 'list'} ${[...entries.keys()].join()}`),
      interrupted: () => seen.at(-1) !== 'interrupted' && seen.push('interrupted'),
    },
    { api: connection.api, clock, random },
    stop.signal,
  );
  await clock.advance(100);
  await clock.until(member.put(put('/a/2', 'x')));
  await clock.until(member.put(put('/b', 'x')));
  connection.cut();
  await clock.until(member.deleteRange(DeleteRangeRequest.fromPartial({ key: bytes('/a/1') })));
  await clock.advance(1_000);
  connection.restore();
  await clock.advance(10_000);
  await clock.until(member.deleteRange(DeleteRangeRequest.fromPartial({ key: bytes('/a/2') })));
  stop.abort();
  await clock.until(done);
  await clock.until(member.put(put('/a/3', 'x')));
  expect(seen).toEqual(['list /a/1', 'watch /a/1,/a/2', 'interrupted', 'list /a/2', 'watch ']);
});

test('logs an exception of its listener, but not an outage', async () => {
  const { clock, random, connect } = await fleetStore();
  const connection = connect();
  const stop = new AbortController();
  const logged: string[] = [];
  const log = logTo((level, _fields, message) => logged.push(`${level}: ${message}`));
  const update = (): void => {
    stop.abort();
    throw new TypeError('a bug');
  };
  connection.cut();
  const done = follow(
    withPrefix('/a/'),
    { update },
    { api: connection.api, clock, random, log },
    stop.signal,
  );
  await clock.advance(10_000);
  connection.restore();
  await clock.until(done);
  expect(logged).toEqual([expect.stringMatching(/^error: .*TypeError: a bug/)]);
});
