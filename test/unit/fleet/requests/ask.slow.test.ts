import { expect, test, vi } from 'vitest';
import { withPrefix } from '../../../../src/fleet/api.ts';
import { ProcessLeases } from '../../../../src/fleet/leases/process-leases.ts';
import { deployPermissions, hasPermissions } from '../../../../src/fleet/permissions.ts';
import { askHosts, type Replies } from '../../../../src/fleet/requests/ask.ts';
import type { FleetAnswer, FleetRequest } from '../../../../src/fleet/requests/records.ts';
import { type Handler, type Handlers, Responder } from '../../../../src/fleet/requests/responder.ts';
import { ConfetdError } from '../../../../src/lib/errors.ts';
import { sleep } from '../../../../src/lib/io/clock.ts';
import { logTo } from '../../../../src/lib/io/log.ts';
import { DeleteRangeRequest, RangeRequest } from '../../../../src/proto/generated/etcd_rpc.ts';
import { Prng } from '../../../../src/store/raft/prng.ts';
import { STORE_AT_REVISION } from '../../../support/messages.ts';
import { bytes, put } from '../../store/member/single-member.ts';
import { fleetStore } from '../support.ts';

const DONE: FleetAnswer<'wait'> = { state: 'up_to_date' };
const TIMEOUT_MS = 60_000;

/** A store, and hosts whose records are written by hand, so that each test decides when they come and go. */
async function fleet() {
  const { clock, member, random, connect } = await fleetStore();
  const warnings: string[] = [];
  const log = logTo((level, _fields, message) => level === 'warn' && warnings.push(message));
  let count = 0;
  const renamed = new Map<string, string>();

  async function start(
    name: string,
    wait: Handler<'wait'> = async () => DONE,
    drain: Handlers['drain'] = async () => undefined,
  ) {
    const leases = new ProcessLeases({ pid: 1, host: ++count, isRunning: () => false }, new Prng(1));
    const [alive, records] = [leases.next(), leases.next()];
    for (const ID of [alive, records]) await clock.until(member.leases.grant({ ID, TTL: 3_600 }));
    const report = (stopped: boolean, more = {}) => {
      const summary = {
        state: 'up_to_date',
        revision: 1,
        version: '1',
        digest: 'd',
        files: 1,
        stopped,
        ...more,
      };
      return clock.until(member.put(put(`/_confetd/hosts/${name}`, JSON.stringify(summary), records)));
    };
    await clock.until(member.put(put(`/_confetd/alive/${name}`, 'id', alive)));
    await report(false);
    const connection = connect();
    const deps = { api: connection.api, leases, name: () => renamed.get(name) ?? name, clock, random, log };
    const responder = new Responder(
      { wait, files: async () => undefined, control: async () => undefined, drain },
      deps,
    );
    const crash = async (): Promise<void> => {
      responder.close();
      await clock.until(member.leases.revoke({ ID: alive }));
    };
    return {
      connection,
      responder,
      async rename(to: string): Promise<void> {
        await clock.until(member.put(put(`/_confetd/alive/${to}`, 'id', alive)));
        renamed.set(name, to);
      },
      crash,
      stop: (summary = {}) => crash().then(() => report(true, summary)),
      expire: () => clock.until(member.leases.revoke({ ID: records })),
    };
  }

  const waiter = connect();
  const ask = (request: Partial<FleetRequest<'wait'>> = {}, members: string[] = [], key?: string) => {
    const deps = { api: waiter.api, clock, random };
    const hasKeyIn = key === undefined ? undefined : (subtrees: readonly string[]) => subtrees.includes(key);
    const asked = askHosts(
      'wait',
      { hosts: '', ...request },
      { timeoutMs: TIMEOUT_MS, members, hasKeyIn },
      deps,
    );
    asked.catch(() => undefined);
    return asked;
  };
  const keys = async (prefix: string) => {
    const range = RangeRequest.fromPartial({ key: bytes(prefix), rangeEnd: bytes(`${prefix}~`) });
    return (await clock.until(member.range(range))).kvs.map(({ key }) => key.toString());
  };
  const never: Handler<'wait'> = () => new Promise(() => {});
  return { clock, random, member, warnings, waiter, start, ask, keys, never };
}

function names({ answered, silent, uncounted }: Replies<'wait'>): string[] {
  return [
    ...answered.map(({ name, answer }) => `${name} ${answer.state}`),
    ...silent.map(({ name, presence }) => `${name} silent, ${presence}`),
    ...uncounted.map(({ name, why }) => `${name} ${why}`),
  ];
}

test('ends with the last answer, and leaves no record', async () => {
  const { clock, start, ask, keys } = await fleet();
  await start('a');
  await start('b', () => sleep(clock, 3_000).then(() => ({ state: 'failed' })));
  const startMs = clock.monotonicMs();
  expect(names(await clock.until(ask()))).toEqual(['a up_to_date', 'b failed']);
  expect(clock.monotonicMs() - startMs).toBeLessThan(3_500);
  expect([...(await keys('/_confetd/requests/')), ...(await keys('/_confetd/full-answers/'))]).toEqual([]);
});

test('sends no more requests for a long wait than for a short one', async () => {
  const requestsFor = async (delayMs: number) => {
    const { clock, start, ask, waiter } = await fleet();
    await start('a', () => sleep(clock, delayMs).then(() => DONE));
    await clock.until(ask());
    return waiter.requests;
  };
  expect(await requestsFor(50_000)).toBe(await requestsFor(100));
});

test('a stopped host is not counted, and a vanished one is silent until it expires', async () => {
  const { clock, start, ask } = await fleet();
  await start('a');
  await (await start('stopped')).stop();
  const crashed = await start('crashed');
  await crashed.crash();
  const startMs = clock.monotonicMs();
  expect(names(await clock.until(ask()))).toEqual([
    'a up_to_date',
    'crashed silent, offline',
    'stopped stopped',
  ]);
  expect(clock.monotonicMs() - startMs).toBeLessThan(TIMEOUT_MS / 2);
  await crashed.expire();
  expect(names(await clock.until(ask()))).toEqual(['a up_to_date', 'stopped stopped']);
});

test('a stopped host whose service has the keys is waited for, until it is back or the time is up', async () => {
  const { clock, start, ask } = await fleet();
  await (await start('lb')).stop({ served: ['/web'] });
  expect(names(await clock.until(ask({}, [], '/db')))).toEqual(['lb stopped']);
  for (const key of ['/web', undefined]) {
    const startMs = clock.monotonicMs();
    expect(names(await clock.until(ask({}, [], key)))).toEqual(['lb silent, stopped']);
    expect(clock.monotonicMs() - startMs).toBeGreaterThanOrEqual(TIMEOUT_MS);
  }
  const asked = ask();
  await clock.advance(TIMEOUT_MS / 2);
  await start('lb');
  expect(names(await clock.until(asked))).toEqual(['lb up_to_date']);
});

test('a member that has left a service running counts after its report has expired, until it is forgotten', async () => {
  const { clock, member, start, ask } = await fleet();
  await start('a');
  const summary = {
    state: 'up_to_date',
    revision: 1,
    version: '1',
    digest: 'd',
    stopped: true,
    served: ['/web'],
  };
  await clock.until(member.put(put('/_confetd/stopped/lb', JSON.stringify(summary))));
  expect(names(await clock.until(ask()))).toEqual(['a up_to_date']);
  await clock.until(member.put(put('/_confetd/members/lb', 'b')));
  expect(names(await clock.until(ask()))).toEqual(['a up_to_date', 'lb silent, stopped']);
  expect(names(await clock.until(ask({}, [], '/db')))).toEqual(['a up_to_date', 'lb stopped']);
});

test('a host that is named without a glob always counts', async () => {
  const { clock, start, ask } = await fleet();
  await start('a');
  await (await start('empty')).stop({ files: 0 });
  const counted = async (hosts: string) => names(await clock.until(ask({ hosts }, ['a', 'mute'])));
  expect(await counted('a,e*,m*')).toEqual(['a up_to_date', 'empty empty', 'mute unreported']);
  expect(await counted('a,empty,mute')).toEqual([
    'a up_to_date',
    'empty silent, stopped',
    'mute silent, offline',
  ]);
});

test('hosts that join, stop, return or are removed during the wait', async () => {
  const { clock, start, ask, never } = await fleet();
  const [stops, returns, removed] = [
    await start('stops', never),
    await start('returns', never),
    await start('removed', never),
  ];
  const asked = ask();
  await clock.advance(10_000);
  await start('joins', async () => ({ state: 'blocked' }));
  await returns.crash();
  await removed.crash();
  await removed.expire();
  await stops.stop();
  await clock.advance(2_000);
  await start('returns');
  expect(names(await clock.until(asked))).toEqual([
    'joins blocked',
    'returns up_to_date',
    'stops stopped',
    'removed removed',
  ]);
});

test('a host that is suspended is silent at the timeout, and its handler is aborted', async () => {
  const { clock, start, ask } = await fleet();
  let aborted: AbortSignal | undefined;
  await start('a', (_request, _revision, signal) => {
    aborted = signal;
    return new Promise(() => {});
  });
  expect(names(await clock.until(ask()))).toEqual(['a silent, running']);
  await clock.advance(100);
  expect(aborted?.aborted).toBe(true);
});

test('a host that the pattern leaves out does not carry out the request', async () => {
  const { clock, start, ask } = await fleet();
  let calls = 0;
  await start('web-1');
  await start('db', async () => {
    calls++;
  });
  expect(names(await clock.until(ask({ hosts: 'web-*' })))).toEqual(['web-1 up_to_date', 'db excluded']);
  expect(calls).toBe(0);
});

test('the first hosts of a new cluster get a moment to appear', async () => {
  const { clock, start, ask } = await fleet();
  const asked = ask({}, ['a', 'b', 'witness']);
  for (const name of ['a', 'b']) await clock.advance(1_000).then(() => start(name));
  expect(names(await clock.until(asked))).toEqual(['a up_to_date', 'b up_to_date', 'witness unreported']);
});

test('a handler is called until it has an answer, also if it fails or the connection breaks', async () => {
  const { clock, start, ask, waiter } = await fleet();
  let calls = 0;
  const { connection } = await start('a', async () => {
    if (++calls === 1) throw new ConfetdError('unavailable', 'the renderer is not running');
    if (calls === 3) for (const one of [connection, waiter]) one.cut();
    return calls === 2 ? undefined : DONE;
  });
  const asked = ask();
  await clock.advance(20_000);
  for (const one of [connection, waiter]) one.restore();
  expect(names(await clock.until(asked))).toEqual(['a up_to_date']);
  // The answer from before the interruption may have been about another history.
  expect(calls).toBe(4);
});

test('a process that has lost its name to another one does not answer for it', async () => {
  const { clock, start, ask, never } = await fleet();
  await start('a');
  await start('a', never);
  expect(names(await clock.until(ask()))).toEqual(['a silent, running']);
});

test('a host that has answered under a temporary name answers again when it gets its own back', async () => {
  const { clock, start, ask, never } = await fleet();
  const [before, after] = [await start('a', never), await start('a~2')];
  const asked = ask();
  await clock.advance(10_000);
  await before.crash();
  await after.rename('a');
  expect(names(await clock.until(asked))).toEqual(['a up_to_date', 'a~2 up_to_date']);
});

test('a host that takes a name over does not inherit its answer', async () => {
  const { clock, start, ask } = await fleet();
  const first = await start('a');
  const second = await start('a~2', () => sleep(clock, 20_000).then(() => ({ state: 'failed' })));
  const asked = ask({ hosts: 'a' });
  await clock.advance(1_000);
  await first.stop();
  await second.rename('a');
  expect(names(await clock.until(asked))).toContain('a failed');
});

test.each(['leaseGrant', 'txn'] as const)('asks once, although the response to %s is lost', async (name) => {
  const { clock, waiter, start, ask, keys } = await fleet();
  const handler = vi.fn(async () => DONE);
  await start('a', handler);
  const send = waiter.api[name].bind(waiter.api);
  vi.spyOn(waiter.api, name).mockImplementationOnce(async (request: unknown) => {
    await send(request as never);
    throw new ConfetdError('deadline_exceeded', 'no response');
  });
  expect(names(await clock.until(ask()))).toEqual(['a up_to_date']);
  expect(handler).toHaveBeenCalledOnce();
  expect(await keys('/_confetd/requests/')).toEqual([]);
});

test("fails at the timeout if the request can't be written", async () => {
  const { clock, waiter, ask } = await fleet();
  waiter.cut();
  const startMs = clock.monotonicMs();
  await expect(clock.until(ask())).rejects.toMatchObject({ code: 'unavailable' });
  expect(clock.monotonicMs() - startMs).toBeCloseTo(TIMEOUT_MS, -3);
});

test('fails if the request is lost, as in a restore', async () => {
  const { clock, member, start, ask, keys, never } = await fleet();
  await start('a', never);
  const asked = ask();
  await clock.advance(1_000);
  const [key = ''] = await keys('/_confetd/requests/');
  await clock.until(member.deleteRange(DeleteRangeRequest.fromPartial({ key: bytes(key) })));
  await expect(clock.until(asked)).rejects.toThrow('the store was restored');
});

test('fails for a revision of another history, which no host is asked about', async () => {
  const { clock, start, ask } = await fleet();
  let calls = 0;
  await start('a', async () => {
    calls++;
  });
  await expect(clock.until(ask({ revision: 1_000 }))).rejects.toThrow(STORE_AT_REVISION);
  expect(calls).toBe(0);
});

test('reports an outage at the timeout, even if the hosts that were seen have answered', async () => {
  const { clock, start, ask, waiter, never } = await fleet();
  await start('a', never);
  const asked = ask();
  await clock.advance(1_000);
  waiter.cut();
  expect((await clock.until(asked)).outage).toMatchObject({ code: 'unavailable' });
});

test('copied and malformed records are ignored with a warning', async () => {
  const { clock, member, start, ask, warnings, never } = await fleet();
  await start('a', never);
  await clock.until(member.leases.grant({ ID: 7n, TTL: 3_600 }));
  await clock.until(member.put(put('/_confetd/requests/wait/copy', '{}')));
  await clock.until(member.put(put('/_confetd/requests/wait/bad', '{"hosts":"["}', 7n)));
  await clock.until(member.put(put('/_confetd/requests/newer/1', '{}', 7n)));
  await clock.until(member.put(put('/_confetd/alive/ghost', 'id')));
  await clock.until(member.put(put(`/_confetd/full-answers/${member.revision + 2}/a`, JSON.stringify(DONE))));
  const replies = await clock.until(ask());
  expect(names(replies)).toEqual(['a silent, running']);
  expect(replies.ignored.map(({ key }) => key.split('/')[2])).toEqual(['alive', 'full-answers']);
  expect(warnings).toEqual([
    expect.stringContaining('copy is ignored: it has no lease'),
    expect.stringContaining('bad is ignored: it is malformed'),
    expect.stringContaining('newer/1 is ignored'),
  ]);
});

test.each<[string, Partial<FleetRequest<'wait'>>]>([
  ['a deep key', { change: { since: 1, keys: ['/a'.repeat(200_000)] } }],
  ['too many bytes', { change: { since: 1, keys: Array(1_000).fill('a'.repeat(501)) } }],
  ['a long digest', { digest: 'a'.repeat(5_000) }],
])(
  'a request with %s is refused with an answer, and the largest valid one is not',
  async (_name, request) => {
    const { clock, start, ask, keys } = await fleet();
    await start('a');
    await expect(clock.until(ask(request))).rejects.toThrow('a has refused the request');
    expect(await keys('/_confetd/requests/')).toEqual([]);
    const change = { since: 1, keys: Array(250).fill('/a'.repeat(1_000)) };
    expect(names(await clock.until(ask({ change })))).toEqual(['a up_to_date']);
  },
);

/** A fleet in which a role with the scope `batch` stores requests, each with an ID that looks like a further scope. */
async function fleetWithBatch() {
  const all = await fleet();
  const { clock, member } = all;
  await clock.until(member.leases.grant({ ID: 7n, TTL: 3_600 }));
  let count = 0;
  const store = async (requests: number, request: Partial<FleetRequest<'wait'>>): Promise<void> => {
    const puts = Array.from({ length: requests }, () =>
      member.put(put(`/_confetd/requests/wait/batch/${count++}/id`, JSON.stringify(request), 7n)),
    );
    await clock.until(Promise.all(puts));
    await clock.advance(2_000);
  };
  return { ...all, store };
}

test('the requests of a full scope wait their turn, with a warning, and delay no other scope', async () => {
  const { clock, start, ask, keys, store } = await fleetWithBatch();
  const release = new AbortController();
  let begun = 0;
  const { responder } = await start('a', async ({ digest }) => {
    if (digest !== 'slow') return DONE;
    begun++;
    await sleep(clock, 3_000_000, release.signal);
    return DONE;
  });
  await store(300, { digest: 'slow' });
  expect(begun).toBe(256);
  expect(responder.warnings).toEqual([expect.stringContaining('below /_confetd/requests/wait/batch/ wait')]);
  expect(names(await clock.until(ask()))).toEqual(['a up_to_date']);

  release.abort();
  await clock.advance(5_000);
  expect(await keys('/_confetd/full-answers/')).toHaveLength(300);
  expect(responder.warnings).toEqual([]);
});

test('answered requests and those for other hosts hold no place', async () => {
  const { start, keys, store } = await fleetWithBatch();
  const { responder } = await start('a');
  await store(256, { hosts: 'b' });
  await store(256, {});
  await store(1, {});
  expect(await keys('/_confetd/full-answers/')).toHaveLength(257);
  expect(responder.warnings).toEqual([]);
});

test('a request that is deleted keeps its place until the work for it has ended', async () => {
  const { clock, member, start, store } = await fleetWithBatch();
  let begun = 0;
  await start('a', () => new Promise(() => begun++));
  await store(256, {});
  const all = DeleteRangeRequest.fromPartial(withPrefix('/_confetd/requests/'));
  await clock.until(member.deleteRange(all));
  await store(1, {});
  expect(begun).toBe(256);
});

test('checking the permission writes nothing', async () => {
  const { clock, member, waiter } = await fleet();
  const { revision } = member;
  await clock.until(hasPermissions(waiter.api, deployPermissions('/web/')));
  expect(member.revision).toBe(revision);
});

test('a drain waits for a pending answer to be replaced, also after an interruption, and for absent hosts to expire', async () => {
  const { clock, random, waiter, start } = await fleet();
  let connections = 2;
  const busy = await start('busy', undefined, async (_request, _revision, signal, progress) => {
    await progress({ state: 'pending', connections });
    while (connections > 0 && !signal.aborted) await sleep(clock, 100);
    return { state: 'drained' };
  });
  const [stopped, crashed] = [await start('stopped'), await start('crashed')];
  await stopped.stop();
  await crashed.crash();
  const request = { hosts: '', addresses: ['a:1'] };
  const drain = (timeoutMs: number) =>
    askHosts('drain', request, { timeoutMs, members: [] }, { api: waiter.api, clock, random });
  const lasting = drain(TIMEOUT_MS);
  const late = await clock.until(drain(10_000));
  expect(late.silent.map(({ name }) => name)).toEqual(['busy', 'crashed', 'stopped']);
  expect(late.pending.get('busy')).toEqual({ state: 'pending', connections: 2 });

  busy.connection.cut();
  connections = 0;
  await clock.advance(1_000);
  busy.connection.restore();
  await stopped.expire();
  await crashed.expire();
  expect(await clock.until(lasting)).toMatchObject({
    answered: [{ answer: { state: 'drained' } }],
    silent: [],
  });
});

test('drains and strict waits count a member that has managed files, even if the store has no such member', async () => {
  const { clock, random, member, waiter, start, ask } = await fleet();
  await start('a', undefined, async () => ({ state: 'drained' }));
  await clock.until(member.put(put('/_confetd/members/b', 'bb')));
  const options = { timeoutMs: TIMEOUT_MS, members: ['a'] };
  const deps = { api: waiter.api, clock, random };
  const drain = await clock.until(askHosts('drain', { hosts: '', addresses: ['a:1'] }, options, deps));
  expect(drain.silent).toMatchObject([{ name: 'b', presence: 'offline' }]);
  expect(names(await clock.until(ask({ strict: true }, ['a'])))).toEqual([
    'a up_to_date',
    'b silent, offline',
  ]);
  expect(names(await clock.until(ask({}, ['a'])))).toEqual(['a up_to_date']);
});

test('a member that does not report does not delay a drain', async () => {
  const { clock, random, waiter, start } = await fleet();
  await start('a', undefined, async () => ({ state: 'drained' }));
  const startMs = clock.monotonicMs();
  const options = { timeoutMs: TIMEOUT_MS, members: ['a', 'witness'] };
  const deps = { api: waiter.api, clock, random };
  const replies = await clock.until(askHosts('drain', { hosts: '', addresses: ['a:1'] }, options, deps));
  expect(replies).toMatchObject({ answered: [{ name: 'a' }], uncounted: [{ why: 'unreported' }] });
  expect(clock.monotonicMs() - startMs).toBeLessThan(500);
});

test('a host that is known to be starting is waited for, although its records are missing or say stopped', async () => {
  const { clock, random, waiter, start } = await fleet();
  await start('a');
  await (await start('restarted')).stop();
  const starting = ['restarted', 'new'].map((name) => ({ name, claimId: '' }));
  const options = { timeoutMs: TIMEOUT_MS, members: [], starting };
  const asked = askHosts('wait', { hosts: '' }, options, { api: waiter.api, clock, random });
  await clock.advance(20_000);
  await start('restarted', async () => ({ state: 'failed' }));
  expect(names(await clock.until(asked))).toEqual([
    'a up_to_date',
    'restarted failed',
    'new silent, running',
  ]);
});

test.each([
  ['has got its own name back', 'id', ['a up_to_date']],
  ["is a second host of that name, and can't report", 'other', ['a up_to_date', 'a~2 silent, running']],
])('a host that has called itself a~2, and %s', async (_, claimId, expected) => {
  const { clock, random, waiter, start } = await fleet();
  await start('a');
  const options = { timeoutMs: TIMEOUT_MS, members: [], starting: [{ name: 'a~2', claimId }] };
  const asked = askHosts('wait', { hosts: '' }, options, { api: waiter.api, clock, random });
  expect(names(await clock.until(asked))).toEqual(expected);
});

test('parses each answer and each summary once', async () => {
  const { clock, random, start, waiter } = await fleet();
  for (const index of [1, 2, 3]) await start(`h${index}`, () => sleep(clock, index * 1_000).then(() => DONE));
  const parsed = new Set<unknown>();
  const onProgress = ({ answered, silent }: Replies<'wait'>): void => {
    for (const { answer } of answered) parsed.add(answer);
    for (const { summary } of silent) parsed.add(summary);
  };
  const options = { timeoutMs: TIMEOUT_MS, members: [], onProgress };
  await clock.until(askHosts('wait', { hosts: '' }, options, { api: waiter.api, clock, random }));
  expect(parsed.size).toBe(6);
});

test('visits no more hosts per second in a large fleet than in a small one', async () => {
  const visitsWith = async (length: number): Promise<number> => {
    const { clock, random, member, waiter } = await fleet();
    const starting = Array.from({ length }, (_, index) => ({ name: `h${index}`, claimId: '' }));
    let visits = 0;
    const onProgress = ({ silent }: Replies<'wait'>): void => {
      visits += silent.length;
    };
    const options = { timeoutMs: 2_000, members: [], starting, onProgress };
    const asked = askHosts('wait', { hosts: '' }, options, { api: waiter.api, clock, random });
    for (let change = 0; change < 100; change++) {
      await clock.until(member.put(put('/_confetd/hosts/h0', '')));
      await clock.advance(20);
    }
    await clock.until(asked);
    return visits;
  };
  expect(await visitsWith(1_000)).toBeLessThan(1.5 * (await visitsWith(200)));
});
