import { describe, expect, test } from 'vitest';
import type { Resource } from '../../../../../src/render/confdir/types.ts';
import { renderOnce } from '../../../../../src/render/once.ts';
import type { Rig } from '../support/rig.ts';
import { both, pair, started } from '../support/service-pair.ts';
import { SPEC } from '../support/simulated-service.ts';

const HOUR_MS = 3_600_000;

/** The probe fails with any file that says 503. */
async function probed(more: Partial<Resource> = {}): Promise<Rig> {
  const rig = await started({}, more);
  rig.service.passesProbe = (contents) => !Object.values(contents).includes('503');
  return rig;
}

async function failed(more: Partial<Resource> = {}): Promise<Rig> {
  const rig = await probed(more);
  await rig.put({ '/a': '503' });
  return rig;
}

async function restart(rig: Rig, more: Partial<Resource> = {}): Promise<Rig> {
  await rig.renderer.shutdown();
  const { source, service } = rig;
  const next = await started({ source, service, files: rig.files.reboot('all') }, more);
  source.confirm();
  await next.renderer.idle();
  return next;
}

async function retry(rig: Rig, dest: string | undefined): Promise<void> {
  rig.renderer.controls.retry(dest);
  await rig.renderer.idle();
}

const attempts = ({ service }: Rig): number => service.applied.filter((one) => one.includes('503')).length;

describe('content that has failed its probe', () => {
  test('stays out while other files change or fail', async () => {
    const rig = await failed();
    for (const value of ['2', 'bad', '3']) {
      await rig.put({ '/b': value });
      await rig.advance(HOUR_MS);
    }
    expect([attempts(rig), both(rig)]).toEqual([1, ['1', '3']]);
  });

  test("stays out while files change that confetd doesn't manage, even beside one that is retried", async () => {
    const rig = await failed({ verifyCmd: 'verify' });
    rig.onRun = () => (rig.out('y') === '2' && rig.out('other') === undefined ? 1 : 0);
    await rig.put({ '/b': '2' });
    rig.files.put('/out/other', '');
    const { errors } = await rig.wait(rig.source.revision, 1_000, { includesEarlier: true });
    await rig.advance(HOUR_MS);
    expect([attempts(rig), both(rig), errors.length]).toEqual([1, ['1', '2'], 1]);
  });

  test.each(['runs', 'is stopped'] as const)(
    'stays out after a restart while the service %s',
    async (status) => {
      const before = await failed();
      before.service.status = status;
      const rig = await restart(before);
      rig.service.status = 'runs';
      await rig.advance(HOUR_MS);
      expect(attempts(rig)).toBe(1);
      expect(rig.status('x').lastError).toMatch(
        /was unhealthy with.*This content stays out until it changes/s,
      );
    },
  );

  test('stays out in a one-shot run, which fails and says how to retry', async () => {
    const rig = await failed();
    await rig.renderer.shutdown();
    rig.source.put({ '/b': '2' });
    const { signal } = new AbortController();
    const settings = { templates: '/c/templates', stateDirectory: '/state', signal };
    const { ok } = await renderOnce(pair(), rig.source, rig.deps, settings);
    expect([ok, attempts(rig), both(rig)]).toEqual([false, 1, ['1', '2']]);
    expect(rig.log.join()).toContain('run confetd once without --state-dir');
  });

  test.each([
    ['runs', true],
    ['is stopped', false],
  ] as const)(
    'in a one-shot run with the default state directory, is tried if the service %s: %s',
    async (status, isTried) => {
      const rig = await failed();
      await rig.renderer.shutdown();
      rig.service.status = status;
      rig.service.passesProbe = () => true;
      const { signal } = new AbortController();
      const options = { stateKind: 'default' } as const;
      const settings = { templates: '/c/templates', stateDirectory: '/state', options, signal };
      const { ok } = await renderOnce(pair(), rig.source, rig.deps, settings);
      expect([ok, rig.out('x') === '503']).toEqual([isTried, isTried]);
    },
  );

  test.each(['/out/x', undefined])('is tried once for each retry of %s', async (dest) => {
    const before = await failed();
    await retry(before, dest);
    const rig = await restart(before);
    expect(attempts(rig)).toBe(2);
    rig.service.passesProbe = () => true;
    await retry(rig, dest);
    expect(rig.out('x')).toBe('503');
  });

  test('still stays out after a retry during which the probe was failing anyway', async () => {
    const rig = await failed();
    rig.service.passesProbe = () => false;
    await retry(rig, '/out/x');
    expect(attempts(await restart(rig))).toBe(2);
  });

  test.each<[string, Partial<Resource>, number]>([
    ['mode', { mode: 0o640 }, 2],
    ['probe', { service: { ...SPEC, probe: { http: 'a', tcp: '', command: '', timeoutMs: 1 } } }, 2],
    ['timeout of its check', { checkTimeoutMs: 123 }, 1],
  ])('counts as new or not with another %s', async (_what, settings, count) => {
    expect(attempts(await restart(await failed(), settings))).toBe(count);
  });

  test("doesn't keep out a file that has only failed together with it", async () => {
    const rig = await probed();
    await rig.put({ '/a': '503', '/b': '2' });
    for (let round = 0; round < 4; round++) await rig.advance(HOUR_MS);
    expect([attempts(await restart(rig)), both(rig)]).toEqual([2, ['1', '2']]);
  });

  test("doesn't starve the correction of another file if it is evaluated in each reconcile", async () => {
    const rig = await failed();
    await rig.put({ '/b': 'bad' });
    let rounds = 0;
    rig.service.needsReload = async () => {
      if (rig.out('y') !== '2' && ++rounds < 20)
        for (const value of ['1', '503']) rig.source.put({ '/a': value });
      return true;
    };
    rig.source.put({ '/a': '1' });
    await rig.put({ '/a': '503', '/b': '2' });
    expect([attempts(rig), both(rig), rounds]).toEqual([1, ['1', '2'], 2]);
  });

  test('stays out as a file group, until any of its files changes', async () => {
    const before = await probed({ groupName: 'g' });
    await before.put({ '/a': '503', '/b': '2' });
    const rig = await restart(before, { groupName: 'g' });
    expect([attempts(rig), both(rig)]).toEqual([1, ['1', '1']]);
    await rig.put({ '/a': '1' });
    expect(both(rig)).toEqual(['1', '2']);
  });

  test("is tried again if the probe hadn't passed before", async () => {
    const rig = await probed();
    rig.service.running = undefined;
    await rig.put({ '/a': '503' });
    expect(attempts(await restart(rig))).toBe(2);
  });
});
