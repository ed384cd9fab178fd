import { describe, expect, it } from 'vitest';
import type { Rig } from '../rig.js';
import { both, started } from '../service-pair.js';

/** Puts /a=2, and `next` while the service reloads for that. Returns both revisions. */
async function overlapping(next: Readonly<Record<string, string>>) {
  const rig = await started();
  const watches: ((reason: string | undefined) => void)[] = [];
  rig.service.watches = watches;
  let second = 0;
  rig.service.during = () => {
    second ||= rig.source.put(next);
  };
  const first = await rig.put({ '/a': '2' });
  const endWatch = async (reason?: string): Promise<void> => {
    watches.shift()?.(reason);
    await rig.advance(0);
    await rig.renderer.idle();
  };
  return { rig, first, second, endWatch };
}

const processed = ({ events }: Rig) => events.findLast((event) => event.type === 'processed')?.revision;

describe('a change that comes while the service is watched after a reload', () => {
  it('is applied at once, but callers wait for the end of the watch', async () => {
    const { rig, first, second, endWatch } = await overlapping({ '/b': '2' });
    expect(rig.service.running).toEqual({ x: '2', y: '2' });
    const answered: number[] = [];
    const waits = [first, second].map((revision) =>
      rig.wait(revision, 1000).finally(() => answered.push(revision)),
    );
    await rig.advance(1);
    expect([answered, processed(rig)]).toEqual([[], first - 1]);
    expect(rig.status('x').state).toBe('pending');
    await endWatch();
    expect(rig.status('x').state).toBe('up_to_date');
    for (const wait of waits) expect(await wait).toMatchObject({ errors: [], timedOut: false });
    expect(processed(rig)).toBe(second);
  });

  it.each([
    ['of another file', { '/b': '2' }],
    ['of the same file', { '/a': '3' }],
    ['that the service has rejected', { '/a': 'bad' }],
  ])('%s is rolled back together with the watched one if the service exits', async (_name, next) => {
    const { rig, first, second, endWatch } = await overlapping(next);
    const waits = [first, second].map((revision) => rig.wait(revision, 1000));
    rig.service.running = undefined;
    rig.service.refuses = ({ x }) => x !== '1';
    await endWatch('it exited');
    expect(both(rig)).toEqual(['1', '1']);
    expect(rig.service.running).toEqual({ x: '1', y: '1' });
    expect(rig.status('x').lastError).toContain('the previous one was restored: it exited');
    // The file that isn't at fault is tried by itself.
    for (let retries = 0; retries < 4; retries++) await rig.advance(200);
    await rig.advance(1000);
    expect((await waits[0])?.errors).not.toEqual([]);
    expect(rig.out('x')).toBe('1');
  });

  it('fails those who wait for the watched one, even if its keys change again during the rollback', async () => {
    const { rig, first, endWatch } = await overlapping({ '/a': '3' });
    const wait = rig.wait(first, 1000);
    rig.service.during = () => {
      rig.service.during = () => {};
      rig.source.put({ '/a': 'bad' });
    };
    await endWatch('it exited');
    expect((await wait).errors).not.toEqual([]);
  });

  it('fails those who wait for an earlier revision, which only the watched one had applied', async () => {
    const rig = await started();
    const rejected = await rig.put({ '/a': 'bad' });
    await rig.put({ '/b': '2' });
    const watches: ((reason: string | undefined) => void)[] = [];
    rig.service.watches = watches;
    rig.service.during = () => {
      rig.service.during = () => {};
      rig.source.put({ '/b': '3' });
    };
    await rig.put({ '/a': '2' });
    watches.shift()?.('it exited');
    await rig.advance(0);
    await rig.renderer.idle();
    rig.service.refuses = ({ x }) => x !== '1';
    const wait = rig.wait(rejected, 1000);
    for (let retries = 0; retries < 6; retries++) await rig.advance(200);
    expect([rig.out('x'), (await wait).errors.length]).toEqual(['1', 1]);
  });

  it('counts as a loop only after many in a row', async () => {
    const rig = await started();
    rig.service.watches = [];
    rig.service.pressure = 0;
    let value = 2;
    rig.service.during = () => {
      rig.clock.advance(1);
      rig.source.put({ '/a': String(++value) }, rig.clock.monotonicMs());
    };
    await rig.put({ '/a': '2' });
    expect(value).toBeGreaterThan(50);
    expect(value).toBeLessThan(60);
  });

  it("doesn't bring the content back that has made the service exit", async () => {
    const { rig, endWatch } = await overlapping({ '/a': '3' });
    await endWatch('it exited');
    const attempts = rig.service.applied.length;
    await rig.put({ '/a': '3' });
    await rig.advance(3_600_000);
    expect(rig.service.applied.slice(attempts)).toEqual([]);
    await rig.put({ '/a': '4' });
    expect(rig.service.running).toEqual({ x: '4', y: '1' });
  });

  it('is rolled back before a shutdown ends', async () => {
    const { rig, endWatch } = await overlapping({ '/b': '2' });
    const shutdown = rig.renderer.shutdown().then(() => both(rig));
    await rig.advance(1);
    await endWatch('it exited');
    expect(await shutdown).toEqual(['1', '1']);
  });

  it('leaves the watched one in place if the service exits because of it, and starts again without it', async () => {
    const rig = await started();
    const watches: ((reason: string | undefined) => void)[] = [];
    const apply = rig.service.apply.bind(rig.service);
    Object.assign(rig.service, { watches, endsWhenBad: true });
    rig.service.apply = async (change, signal) => {
      if (rig.out('y') === '1' && change.purpose === 'change') rig.source.put({ '/b': 'bad' });
      await Promise.resolve();
      const result = await apply(change, signal);
      if (change.purpose === 'change') return result;
      watches.shift()?.('it exited');
      return { ...result, steps: [{ type: 'start', ok: true, text: '', durationMs: 1 }] };
    };
    await rig.put({ '/a': '2' });
    expect(rig.service.applied.slice(1)).toEqual(['change x=2 y=1', 'change x=2 y=bad', 'rollback x=2 y=1']);
  });

  it('fails its callers also if it is then tried together with a file that has failed earlier', async () => {
    const rig = await started();
    await rig.put({ '/b': 'bad' });
    const watches: ((reason: string | undefined) => void)[] = [];
    rig.service.watches = watches;
    let second = 0;
    rig.service.during = () => {
      second ||= rig.source.put({ '/a': '3' });
    };
    await rig.put({ '/a': '2' });
    const wait = rig.wait(second, 1000);
    rig.service.refuses = ({ x }) => x !== '1';
    const answers: unknown[] = [];
    rig.service.during = async () => {
      if (rig.out('y') === 'bad') answers.push(await Promise.race([wait, Promise.resolve('open')]));
    };
    watches.shift()?.('it exited');
    for (const ms of [0, 0, 0, 500]) await rig.advance(ms);
    expect(answers[0]).toBe('open');
    expect((await wait).errors).not.toEqual([]);
  });

  it('is still applied if it waits for the reload interval when the service exits', async () => {
    const rig = await started({}, { minReloadIntervalMs: 1000 });
    const watches: ((reason: string | undefined) => void)[] = [];
    rig.service.watches = watches;
    rig.service.during = () => {
      if (rig.out('x') === '2') rig.source.put({ '/a': '3' });
    };
    await rig.advance(1000);
    await rig.put({ '/a': '2' });
    watches.shift()?.('it exited');
    for (const ms of [0, 0]) await rig.advance(ms);
    expect(rig.out('x')).toBe('1');
    await rig.advance(1000);
    expect(rig.out('x')).toBe('3');
  });
});
