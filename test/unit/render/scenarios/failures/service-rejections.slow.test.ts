import { describe, expect, test } from 'vitest';
import { UNKNOWN_DEST } from '../../../../support/messages.ts';
import { ANY, reasonPattern } from '../../../../support/reasons.ts';
import { systemError } from '../support/memory-files.ts';
import { Rig, resource, sourceOf } from '../support/rig.ts';
import { both, pair, started, WEB } from '../support/service-pair.ts';

describe('contents that a service has rejected', () => {
  test("are not tried again either if that can't be saved", async () => {
    const rig = await started();
    rig.files.fail = (step, path) =>
      step === 'rename' && path.startsWith('/state') && rig.service.applied.at(-1)?.includes('bad') === true
        ? systemError('ENOSPC', path)
        : undefined;
    await rig.put({ '/a': 'bad' });
    expect(rig.service.running).toEqual({ x: '1', y: '1' });
    for (let minute = 0; minute < 10; minute++) await rig.advance(60_000);
    expect(rig.service.applied.slice(1)).toEqual(['change x=bad y=1', 'rollback x=1 y=1']);
    expect(rig.out('x')).toBe('1');
  });

  test('are not tried again by time or reconciles, and once by a restart', async () => {
    const rig = await started({ intervalMs: 60_000 });
    await rig.put({ '/a': 'bad' });
    const tried = rig.service.applied.length;
    for (let hour = 0; hour < 3; hour++) await rig.advance(3_600_000);
    await rig.put({ '/other': '1' });
    expect(rig.service.applied).toHaveLength(tried);
    await rig.renderer.shutdown();
    const { source, service } = rig;
    const again = await started({ source, service, files: rig.files.reboot('all') });
    await again.advance(3_600_000);
    expect(service.applied.slice(tried)).toEqual(['change x=bad y=1', 'rollback x=1 y=1']);
    expect(again.status('x')).toMatchObject({ state: 'failed', lastError: rig.status('x').lastError });
  });

  test.each([
    ['its key', (rig: Rig) => rig.put({ '/a': '3' }), '3'],
    ['its template', (rig: Rig) => rig.template('x', 'v2 $/a').configure(...pair()), 'v2 bad'],
    ['its resource', (rig: Rig) => rig.configure(...pair({ reloadTimeoutMs: 5 })), 'bad'],
  ])('are tried again when %s changes', async (_what, change, expected) => {
    const rig = await started();
    await rig.put({ '/a': 'bad' });
    rig.service.refuses = () => false;
    await change(rig);
    await rig.renderer.idle();
    expect(rig.out('x')).toBe(expected);
    expect(rig.status('x')).toMatchObject({ state: 'up_to_date', lastError: '' });
  });

  test('are tried again when an operator says so, one file or all', async () => {
    const rig = await started();
    await rig.put({ '/a': 'bad', '/b': 'bad too' });
    const tried = rig.service.applied.length;
    expect(rig.renderer.controls.retry('/out/x')).toEqual(['/out/x']);
    await rig.renderer.idle();
    expect(rig.service.applied.slice(tried)).toEqual([
      'change x=bad y=1',
      'rollback x=1 y=1',
      'change x=bad y=bad too',
      'rollback x=1 y=1',
    ]);
    expect(rig.status('x').commands).toContain('confetctl retry /out/x');
    rig.service.refuses = () => false;
    expect(rig.renderer.controls.retry(undefined)).toEqual(['/out/x', '/out/y']);
    await rig.renderer.idle();
    expect(both(rig)).toEqual(['bad', 'bad too']);
    expect(rig.renderer.controls.retry(undefined)).toEqual([]);
    expect(() => rig.renderer.controls.retry('/out/z')).toThrow(`${UNKNOWN_DEST} /out/z`);
  });

  test('neither delay another file nor miss its change', async () => {
    const rig = await started();
    await rig.put({ '/a': 'bad, needs y=2' });
    rig.service.refuses = ({ x = '', y }) => x.includes('bad') && y !== '2';
    await rig.advance(120_000);
    await rig.put({ '/b': '2' });
    expect(both(rig)).toEqual(['bad, needs y=2', '2']);
    expect(rig.service.applied.slice(-2)).toEqual(['change x=1 y=2', 'change x=bad, needs y=2 y=2']);
  });

  test('are tried again in halves if several files were rejected together', async () => {
    const names = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h'];
    const keys = (value: string) => Object.fromEntries(names.map((name) => [`/${name}`, value]));
    const rig = new Rig({ source: sourceOf(keys('1')) });
    for (const name of names) rig.template(name, `$/${name}`);
    await rig.start(...names.map((name) => resource(name, WEB)));
    await rig.put({ ...keys('2'), '/c': 'bad' });
    const refused = () => names.filter((name) => rig.out(name) === '1').join('');
    expect(refused()).toBe('abcdefgh');
    for (let second = 0; second < 10; second++) await rig.advance(1_000);
    expect(refused()).toBe('c');
    for (let minute = 0; minute < 600; minute++) await rig.advance(60_000);
    expect(refused()).toBe('c');
    expect(rig.status('c')).toMatchObject({ state: 'failed', pending: '' });
    expect(rig.service.applied.length).toBeLessThan(16);
  });

  test('are tried again when a paused file is resumed, which they may have lacked', async () => {
    const rig = await started();
    await rig.renderer.controls.pause('/out/y', 0);
    rig.files.put('/out/y', 'half edited');
    rig.service.refuses = ({ y }) => y === 'half edited';
    await rig.put({ '/a': '2' });
    expect(rig.out('x')).toBe('1');
    rig.files.put('/out/y', '1');
    await rig.renderer.controls.resume('/out/y');
    await rig.renderer.idle();
    await rig.advance(60_000);
    expect(rig.out('x')).toBe('2');
  });

  test('reload the service less and less often while other files change', async () => {
    const rig = await started();
    await rig.put({ '/a': 'bad' });
    const refused = (): number => rig.service.applied.filter((one) => one.includes('bad')).length;
    for (let minute = 0; minute < 60; minute++) {
      await rig.put({ '/b': String(minute) });
      expect(rig.out('y')).toBe(String(minute));
      await rig.advance(60_000);
    }
    expect(refused()).toBeGreaterThan(3);
    expect(refused()).toBeLessThan(8);
  });
});

describe('a file that an operator has edited, which the service never read', () => {
  test.each(['/state', undefined])(
    'is no file to go back to, or to compare with (state directory: %s)',
    async (stateDirectory) => {
      const rig = await started({ stateDirectory });
      const before: unknown[] = [];
      const { service } = rig;
      const apply = service.apply.bind(service);
      service.apply = (change, signal) => {
        before.push(change.files[0]?.before?.toString());
        return apply(change, signal);
      };
      await rig.put({ '/a': '2' });
      rig.files.put('/out/x', 'bad edit');
      await rig.put({ '/a': 'bad' });
      expect(service.applied.slice(2)).toEqual(['change x=bad y=1', 'rollback x=2 y=1']);
      expect(service.running).toEqual({ x: '2', y: '1' });
      expect(before).toEqual(['1', '2', 'bad']);
    },
  );
});

test('a service is only assumed to run with a file that was taken over, or whose change is unverified', async () => {
  const rig = await started();
  const assumed: unknown[] = [];
  const { service } = rig;
  const apply = service.apply.bind(service);
  service.apply = (change, signal) => {
    assumed.push(change.files[0]?.isBeforeAssumed);
    return apply(change, signal);
  };
  service.status = 'shows nothing';
  await rig.put({ '/a': '2' });
  service.status = 'runs';
  await rig.put({ '/a': '3' });
  await rig.put({ '/a': '4' });
  expect(assumed).toEqual([false, true, false]);

  // Without its records, confetd finds the file as it should be, and has no reason to reload.
  await rig.renderer.shutdown();
  const files = rig.files.reboot('all');
  const again = await started({ source: rig.source, service, files, stateDirectory: '/other' });
  await again.put({ '/a': '5' });
  expect(assumed.slice(3)).toEqual([true]);
});

describe('a file that an operator edits while its service loads it', () => {
  test.each([0, 3])(
    'is restored if the service rejects it, with a backup of the edit (backup = %i)',
    async (backup) => {
      const rig = await started({}, { backup });
      rig.service.during = () => {
        if (rig.out('x') === 'bad') rig.files.put('/out/x', 'bad, by hand', 0o600);
      };
      await rig.put({ '/a': 'bad' });
      expect(rig.out('x')).toBe('1');
      expect(rig.files.text('/state/backup/out/x.edit.1')).toBe('bad, by hand');
      expect(rig.files.text('/state/backup/out/x.1')).toBe(backup === 0 ? undefined : '1');
      expect(rig.log.join()).toContain(
        '/out/x was edited meanwhile: the edit is kept as /state/backup/out/x.edit.1',
      );
    },
  );

  test('stays as it is if it is paused and confetd was killed', async () => {
    const { source, service, files } = await started();
    files.fail = (step, path) => {
      if (step === 'rename' && path === '/out/y') files.crashAt = 0;
      return undefined;
    };
    source.put({ '/a': '2', '/b': '2' });
    await files.crashed;
    const rig = new Rig({ source, service, files: files.reboot('all') });
    await rig.renderer.start();
    await rig.renderer.controls.pause(undefined, 0);
    rig.files.put('/out/x', 'by hand');
    await rig.configure(...pair());
    await rig.renderer.idle();
    expect(rig.out('x')).toBe('by hand');
  });
});

describe("a rejected file that can't be replaced because the disk is full", () => {
  test('is only restored, and not tried again', async () => {
    const rig = await started();
    rig.service.endsWhenBad = true;
    let isFull = false;
    let tries = 0;
    rig.service.during = () => {
      isFull = true;
    };
    rig.files.fail = (step, path) => {
      if (!isFull || !['create', 'rename', 'overwrite'].includes(step) || !path.startsWith('/out'))
        return undefined;
      tries++;
      return systemError('ENOSPC', path);
    };
    await rig.put({ '/a': 'bad' });
    for (let second = 0; second < 3_600; second++) await rig.advance(1_000);
    expect(tries).toBeLessThan(200);
    expect(rig.service.applied.slice(1)).toEqual(['change x=bad y=1']);
    expect(rig.status('x').state).toBe('failed');
    expect(rig.status('x').lastError).toMatch(
      /^web rejected the new file: no new workers\nweb: \[emerg\] bad line\nThe file can't be rolled back/,
    );
    rig.service.during = () => {};
    isFull = false;
    await rig.advance(60_000);
    expect(rig.service.running).toEqual({ x: '1', y: '1' });
    expect(rig.service.applied.slice(2)).toEqual(['rollback x=1 y=1']);
    expect(rig.status('x')).toMatchObject({ state: 'failed', pending: '' });
    expect(rig.status('x').lastError).toMatch(
      reasonPattern({ code: 'ServiceRejected', service: 'web', detail: ANY, output: ANY, rolledBack: true }),
    );
  });
});

test.each([
  ['reloadTimeout', 'reload_cmd_timeout'],
  ['proofTimeout', 'proof.timeout'],
] as const)(
  "a change and a rollback that exceed the %s aren't called rejected",
  async (exceeded, setting) => {
    const rig = await started();
    const apply = rig.service.apply.bind(rig.service);
    rig.service.apply = async (...args) => ({ ...(await apply(...args)), exceeded });
    rig.service.refuses = () => true;
    await rig.put({ '/a': '2' });
    expect(rig.out('x')).toBe('1');
    const { lastError } = rig.status('x');
    expect(lastError).toContain('web timed out loading the new file');
    expect(lastError).toContain('web timed out loading the previous configuration as well');
    expect(lastError).toContain(setting);
    expect(lastError).not.toMatch(/reject|repairing/);
  },
);

describe('a service that rejects the previous files as well', () => {
  test('keeps them, is asked again with growing delays, and says so', async () => {
    const rig = await started();
    rig.service.refuses = () => true;
    await rig.put({ '/a': '2' });
    expect(rig.out('x')).toBe('1');
    expect(rig.status('x').state).toBe('failed');
    expect(rig.status('x').lastError).toContain('rejects the previous configuration as well');
    expect(rig.status('x').pending).toMatch(/reload/);
    const before = rig.service.applied.length;
    for (let minute = 0; minute < 60; minute++) {
      await rig.advance(60_000);
      await rig.renderer.resync();
      await rig.configure(...pair());
      await rig.renderer.idle();
    }
    // After 1, 3, 7, 15 and 31 minutes.
    expect(rig.service.applied.slice(before)).toEqual(Array(5).fill('rollback x=1 y=1'));
    expect(rig.renderer.controls.retry('/out/y')).toEqual(['/out/y']);
    await rig.renderer.idle();
    expect(rig.service.applied).toHaveLength(before + 6);
    rig.service.refuses = () => false;
    await rig.advance(3_600_000);
    expect(rig.status('y')).toMatchObject({ state: 'up_to_date', pending: '' });
    // The service was at fault, so the change that it has rejected gets another attempt.
    expect(rig.status('x')).toMatchObject({ state: 'up_to_date', pending: '' });
  });
});

test('a reconcile continues if the directory of a file disappears before its service is notified', async () => {
  const rig = await started();
  rig.files.fail = (step, path) => {
    if (step === 'sync directory' && path === '/out') rig.files.links.set('/out/x', '/gone/x');
    return undefined;
  };
  await rig.put({ '/a': '2' });
  rig.files.fail = () => undefined;
  rig.files.links.clear();
  await rig.advance(60_000);
  await rig.put({ '/a': '3' });
  expect(rig.service.running).toEqual({ x: '3', y: '1' });
});
