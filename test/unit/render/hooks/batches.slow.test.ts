import { describe, expect, test } from 'vitest';
import type { HttpResponse } from '../../../../src/lib/io/http.ts';
import type { Hook } from '../../../../src/render/confdir/types.ts';
import { fleetStore } from '../../fleet/support.ts';
import { HistorySource, Host, hook } from './rig.ts';

interface Posted {
  readonly id: string;
  readonly type: string;
  readonly key?: string;
}
/** Undefined stands for a timeout. */
type Answer = (changes: readonly Posted[], bytes: number) => number | Partial<HttpResponse> | undefined;

const TARGET = { url: 'https://example.com/', headers: [], headersFile: undefined };
const numbered = (count: number, from = 0): string[] =>
  Array.from({ length: count }, (_, index) => `/a/${from + index}`);

/** A webhook with batches, and a receiver that records each request. */
async function webhook(answer: Answer, settings: Partial<Hook> = {}, source = new HistorySource()) {
  const { clock } = source;
  const requests: { changes: readonly Posted[]; status: number | undefined; atMs: number }[] = [];
  const start = (host: Host): Promise<Host> => {
    host.send = async ({ body = '' }) => {
      const changes = [JSON.parse(body) as Posted | Posted[]].flat();
      const given = answer(changes, body.length);
      const response = typeof given === 'number' ? { status: given } : given;
      requests.push({ changes, status: response?.status, atMs: clock.monotonicMs() });
      return response && { status: 0, headers: {}, text: '', ...response };
    };
    return host.set(hook('a', ['/a'], { target: TARGET, ...settings }));
  };
  const host = await start(new Host(source));
  const whilePaused = async (change: () => Promise<unknown>): Promise<void> => {
    host.setPaused(true);
    await change();
    host.setPaused(false);
    await clock.advance(10);
  };
  return {
    ...{ source, clock, host, requests, start, whilePaused },
    sizes: () => requests.map(({ changes }) => changes.length),
    delivered: () =>
      requests.flatMap(({ changes, status }) =>
        status === 200 ? changes.map((one) => one.key ?? one.type) : [],
      ),
    putEach: (keys: readonly string[], value?: string) =>
      whilePaused(async () => {
        for (const key of keys) await source.put(key, value);
      }),
  };
}

describe('a batch takes all changes that are waiting', () => {
  test('for a command, up to 200,000', async () => {
    const source = new HistorySource();
    const host = await new Host(source).set(hook('a', ['/a'], { onUnchanged: 'run' }));
    const keys = numbered(7_000);
    host.setPaused(true);
    for (let round = 0; round < 31; round++) await source.putAll(keys);
    host.setPaused(false);
    await source.clock.advance(1_000);
    expect(host.runs.map(({ count }) => count)).toEqual([196_000, 21_000]);
  });

  test('for a webhook, up to 1,000, and divides only a transaction that is larger', async () => {
    const { source, whilePaused, sizes, delivered } = await webhook(() => 200);
    await whilePaused(async () => {
      for (let from = 0; from < 1_200; from += 400) await source.putAll(numbered(400, from));
      await source.putAll(numbered(2_100, 1_200));
    });
    expect(sizes()).toEqual([800, 400, 1_000, 1_000, 100]);
    expect(delivered()).toEqual(numbered(3_300));
  });

  test('for a webhook, up to about 1 MiB, but at least one change', async () => {
    const { source, whilePaused, sizes } = await webhook(() => 200);
    await whilePaused(async () => {
      for (const [index, kB] of [400, 400, 400, 1_400].entries())
        await source.put(`/a/${index}`, 'x'.repeat(kB * 1_000));
    });
    expect(sizes()).toEqual([2, 1, 1]);
  });

  test('also in a retry', async () => {
    let status = 503;
    const { source, clock, sizes, delivered } = await webhook(() => status);
    for (let from = 0; from < 1_500; from += 300) await source.putAll(numbered(300, from));
    await clock.advance(1_000);
    status = 200;
    await clock.advance(2_000);
    expect(sizes()).toEqual([300, 900, 900, 600]);
    expect(delivered()).toEqual(numbered(1_500));
  });

  test.each(['a pause', 'a restart'])(
    'also if they come from the history in pieces, after %s',
    async (cause) => {
      const source = new HistorySource();
      source.maxQueuedEvents = 10;
      source.replayStepMs = 1;
      const { host, clock, start, putEach, sizes } = await webhook(() => 200, {}, source);
      if (cause === 'a pause') await putEach(numbered(25));
      else {
        const restarted = host.crash();
        for (const key of numbered(25)) await source.put(key);
        await start(restarted);
      }
      await clock.advance(200);
      expect(sizes()).toEqual([10, 10, 5]);
    },
  );

  test("but doesn't wait for a history that can't be read", async () => {
    const source = new HistorySource();
    source.maxQueuedEvents = 10;
    source.replayStepMs = 1_000;
    const { clock, putEach, sizes } = await webhook(() => 200, {}, source);
    await putEach(numbered(25));
    await clock.advance(3_500);
    source.notify((listener) => listener.disconnected('down'));
    await clock.advance(0);
    expect(sizes()).toEqual([10, 3]);
  });
});

describe('after status 413', () => {
  const atMost =
    (count: number): Answer =>
    (changes) =>
      changes.length > count ? 413 : 200;

  test.each([true, false])(
    'a batch is halved at once, with the same ids (history: %s)',
    async (canResume) => {
      const source = new HistorySource();
      source.canResume = canResume;
      const { host, requests, putEach, sizes, delivered } = await webhook(atMost(2), {}, source);
      await putEach(numbered(8));
      expect(sizes()).toEqual([8, 4, 2, 2, 4, 2, 2]);
      expect(delivered()).toEqual(numbered(8));
      expect(new Set(requests.flatMap(({ changes }) => changes.map(({ id }) => id))).size).toBe(8);
      expect(host.hooks.reports()).toMatchObject([{ state: { is: 'Idle' }, totals: { failures: 0 } }]);
    },
  );

  test('a single change blocks, and accept skips no other', async () => {
    const { host, clock, putEach, delivered } = await webhook((changes) =>
      changes.some(({ key }) => key === '/a/2') ? 413 : 200,
    );
    await putEach(numbered(8));
    expect(host.hooks.reports()).toMatchObject([
      { state: { is: 'Refused', stuck: { keys: ['/a/2'], waiting: 5 } }, backlog: 6 },
    ]);
    await host.hooks.skip('a');
    await clock.advance(10);
    expect(delivered()).toEqual(numbered(8).toSpliced(2, 1));
  });

  test('a restart resumes with the transaction that is unfinished', async () => {
    let isRepaired = false;
    const { source, host, start, whilePaused, requests } = await webhook((changes) =>
      !isRepaired && changes.some(({ key }) => key === '/a/5') ? 413 : 200,
    );
    await whilePaused(async () => {
      for (const from of [0, 3, 6]) await source.putAll(numbered(3, from));
    });
    isRepaired = true;
    await start(host.crash());
    expect(requests.at(-1)?.changes.map(({ key }) => key)).toEqual(numbered(6, 3));
  });

  test('a retry that has grown gets through', async () => {
    let isDown = true;
    const { source, clock, delivered } = await webhook((changes, bytes) =>
      isDown ? 503 : atMost(2)(changes, bytes),
    );
    for (const key of numbered(9)) await source.put(key);
    isDown = false;
    await clock.advance(1_000);
    expect(delivered()).toEqual(numbered(9));
  });

  test('a gap comes last, if need be alone', async () => {
    const { source, host, start, delivered } = await webhook(atMost(1));
    const restarted = host.crash();
    for (const key of numbered(3)) await source.put(key);
    source.compact();
    await start(restarted);
    expect(delivered()).toEqual([...numbered(3), 'gap']);
  });

  test('hosts that share a hook deliver each change once', async () => {
    const source = new HistorySource(await fleetStore());
    const { host, start, clock, putEach, delivered } = await webhook(atMost(2), { once: 'cluster' }, source);
    const other = await start(new Host(source, new Map(), 'other'));
    other.setPaused(true);
    await putEach(numbered(9));
    other.setPaused(false);
    await clock.advance(5_000);
    expect(delivered()).toEqual(numbered(9));
    expect([host.state, other.state]).toEqual(['Idle', 'Idle']);
  });
});

describe('a large batch that takes too long is halved', () => {
  test('for a webhook, but not below 100 changes', async () => {
    let isSlow = true;
    const { source, clock, sizes, delivered } = await webhook(() => (isSlow ? undefined : 200));
    await source.putAll(numbered(400));
    await clock.advance(7_000);
    isSlow = false;
    await clock.advance(8_000);
    expect(sizes()).toEqual([400, 200, 100, 100, 100, 100, 200]);
    expect(delivered()).toEqual(numbered(400));
  });

  test('for a command', async () => {
    const source = new HistorySource();
    const host = await new Host(source).set(hook('a', ['/a']));
    host.timesOut = (run) => run.split(' ').length > 300;
    await source.putAll(numbered(400));
    await source.clock.advance(2_000);
    expect(host.runs.map(({ count }) => count)).toEqual([400, 200, 200]);
    expect(host.state).toBe('Idle');
  });
});

test('status 409 is retried for five minutes for each change, and then blocks', async () => {
  const { source, clock, host, requests } = await webhook(() => 409, { batch: false });
  await source.putAll(['/a/x', '/a/y']);
  for (const key of ['/a/x', '/a/y']) {
    await clock.advance(299_000);
    expect(host.state).toBe('Failed');
    await clock.advance(61_000);
    expect(host.state).toBe('Refused');
    expect(requests.at(-1)?.changes).toMatchObject([{ key }]);
    await host.hooks.skip('a');
  }
});

describe('Retry-After', () => {
  async function limited(header: (wallMs: number) => string) {
    const source = new HistorySource();
    const answers = [{ status: 429, headers: { 'retry-after': header(source.clock.wallMs()) } }];
    const rig = await webhook(() => answers.pop() ?? 200, {}, source);
    await source.put('/a/x');
    const delaySeconds = () => ((rig.requests[1]?.atMs ?? 0) - (rig.requests[0]?.atMs ?? 0)) / 1_000;
    return { ...rig, delaySeconds };
  }

  test.each([
    ['30', 30],
    ['0', 1],
    ['soon', 1],
    ['99999999999999999999', 900],
  ])('%s delays the retry by %i s', async (header, seconds) => {
    const { clock, delaySeconds } = await limited(() => header);
    await clock.advance(1_000_000);
    expect(delaySeconds()).toBe(seconds);
  });

  test('may be a date', async () => {
    const { clock, delaySeconds } = await limited((wallMs) => new Date(wallMs + 120_000).toUTCString());
    await clock.advance(200_000);
    expect(Math.abs(delaySeconds() - 120)).toBeLessThan(2);
  });

  test('holds for a wait', async () => {
    const { source, clock, host, delaySeconds } = await limited(() => '30');
    const waited = host.hooks.wait(await source.put('/a/y'), {}, new AbortController().signal);
    expect(await clock.until(waited)).toMatchObject([{ outcome: 'delivered' }]);
    expect(delaySeconds()).toBe(30);
  });

  test("doesn't hold for an operator's retry", async () => {
    const { clock, host, delaySeconds } = await limited(() => '30');
    await clock.advance(5_000);
    host.hooks.retry('a');
    await clock.advance(0);
    expect(delaySeconds()).toBe(5);
  });
});
