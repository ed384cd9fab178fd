import { describe, expect, it } from 'vitest';
import type { Resource } from '../../../src/confdir/types.js';
import { renderOnce } from '../../../src/render/onetime.js';
import type { PassOptions } from '../../../src/render/pass/context.js';
import { systemError } from './memory-files.js';
import { Rig, resource, sourceOf } from './rig.js';
import { SPEC } from './simulated-service.js';

const WEB: Partial<Resource> = { service: SPEC };

/** Two files of one service, made from /a and /b. */
async function started(
  options: ConstructorParameters<typeof Rig>[0] = {},
  more: Partial<Resource> = {},
): Promise<Rig> {
  const rig = new Rig({ source: sourceOf({ '/a': '1', '/b': '1' }), ...options });
  rig.template('x', '$/a').template('y', '$/b');
  return rig.start(...pair(more));
}

function pair(more: Partial<Resource> = {}): readonly Resource[] {
  return [resource('x', { ...WEB, ...more }), resource('y', { ...WEB, ...more })];
}

const both = (rig: Rig): unknown => [rig.out('x'), rig.out('y')];

describe('a service', () => {
  it('takes all files of a pass at once, and is then in use', async () => {
    const rig = await started();
    await rig.put({ '/a': '2', '/b': '2' });
    expect(rig.service.applied).toEqual(['change x=1 y=1', 'change x=2 y=2']);
    expect(rig.status('x')).toMatchObject({ state: 'in_sync', pending: '', lastError: '' });
    expect(rig.files.paths('/state')).toHaveLength(2);
    expect(rig.commands).toEqual([]);
  });

  it('that refuses a change gets the previous files back, and says why', async () => {
    const rig = await started();
    const revision = await rig.put({ '/a': 'bad', '/b': '2' });
    expect(both(rig)).toEqual(['1', '1']);
    expect(rig.service.applied.slice(1)).toEqual(['change x=bad y=2', 'restore x=1 y=1']);
    expect(rig.status('x')).toMatchObject({ state: 'failed', pending: 'retry in 60s' });
    expect(rig.status('x').lastError).toBe(
      [
        'web refused the new file, and the previous one was restored: no new workers',
        'web: [emerg] bad line',
        'It is tried again after a change, or with confetctl render retry /out/x',
      ].join('\n'),
    );
    expect(rig.status('x')).toMatchObject({
      service: {
        status: 'refused',
        steps: [{ type: 'reload', ok: false }],
        restored: { status: 'taken', steps: [{ type: 'reload', ok: true }] },
      },
      lines: { added: 1, removed: 1 },
      cause: { revision, count: 1, keys: [{ key: '/a' }] },
    });
    const { errors, files, timedOut } = await rig.renderer.wait(revision, 1);
    expect([errors.length, files, timedOut]).toEqual([2, [], false]);
  });

  it('that is stopped is a warning for those who wait for its file', async () => {
    const rig = await started();
    rig.service.status = 'is stopped';
    expect(await rig.renderer.wait(await rig.put({ '/a': '2' }), 1)).toMatchObject({
      errors: [],
      warnings: ['/out/x: web: it was stopped. It reads the file when it starts'],
    });
    expect((await rig.renderer.wait(await rig.put({ '/other': '2' }), 1)).warnings).toEqual([]);
  });

  it('must answer the probe of the file that has changed', async () => {
    const probeOf = (http: string): Partial<Resource> => ({
      service: { ...SPEC, probe: { http, tcp: undefined, command: undefined, timeoutMs: 1 } },
    });
    const rig = await started();
    await rig.adopt(
      resource('x', probeOf('http://x')),
      resource('y', probeOf('http://y')),
      resource('z', WEB),
    );
    await rig.renderer.idle();
    await rig.put({ '/b': '2' });
    expect(rig.service.spec.probe?.http).toBe('http://y');
    await rig.put({ '/a': '2' });
    expect(rig.service.spec.probe?.http).toBe('http://x');
  });

  it('is not told to reload the previous files if it never heard of the new ones', async () => {
    const rig = await started();
    const { service } = rig;
    service.apply = async () => {
      service.applied.push('asked');
      const answer = { status: 'refused', reason: 'no permission', output: '', steps: [] } as const;
      return { ...answer, disturbed: false };
    };
    await rig.put({ '/a': '2' });
    expect(rig.out('x')).toBe('1');
    expect(service.applied.slice(1)).toEqual(['asked']);
    expect(rig.status('x').lastError).toBe(
      "web doesn't know of the new file yet, and the previous one was restored: no permission",
    );
    // The file may be good, so it isn't given up.
    await rig.advance(1_000);
    expect(service.applied.slice(1)).toEqual(['asked', 'asked']);
  });
});

describe('contents that a service has refused', () => {
  it('are not tried again either if that can’t be saved', async () => {
    const rig = await started();
    rig.files.fail = (step, path) =>
      step === 'rename' && path.startsWith('/state') && rig.service.applied.at(-1)?.includes('bad') === true
        ? systemError('ENOSPC', path)
        : undefined;
    await rig.put({ '/a': 'bad' });
    expect(rig.service.running).toEqual({ x: '1', y: '1' });
    for (let minute = 0; minute < 10; minute++) await rig.advance(60_000);
    expect(rig.service.applied.slice(1)).toEqual(['change x=bad y=1', 'restore x=1 y=1']);
    expect(rig.out('x')).toBe('1');
  });

  it('are not tried again by time, reconciles or restarts', async () => {
    const rig = await started({ intervalMs: 60_000 });
    await rig.put({ '/a': 'bad' });
    const tried = rig.service.applied.length;
    for (let hour = 0; hour < 3; hour++) await rig.advance(3_600_000);
    await rig.put({ '/other': '1' });
    expect(rig.service.applied).toHaveLength(tried);
    await rig.renderer.shutdown();
    const { source, service } = rig;
    const again = await started({ source, service, files: rig.files.reboot('all') });
    expect(service.applied).toHaveLength(tried);
    expect(again.status('x')).toMatchObject({ state: 'failed', lastError: rig.status('x').lastError });
  });

  it.each([
    ['its key', (rig: Rig) => rig.put({ '/a': '3' }), '3'],
    ['its template', (rig: Rig) => rig.template('x', 'v2 $/a').adopt(...pair()), 'v2 bad'],
    ['its resource', (rig: Rig) => rig.adopt(...pair({ reloadTimeoutMs: 5 })), 'bad'],
  ])('are tried again when %s changes', async (_what, change, expected) => {
    const rig = await started();
    await rig.put({ '/a': 'bad' });
    rig.service.refuses = () => false;
    await change(rig);
    await rig.renderer.idle();
    expect(rig.out('x')).toBe(expected);
    expect(rig.status('x')).toMatchObject({ state: 'in_sync', lastError: '' });
  });

  it('are tried again when an operator says so, one file or all', async () => {
    const rig = await started();
    await rig.put({ '/a': 'bad', '/b': 'bad too' });
    const tried = rig.service.applied.length;
    expect(rig.renderer.retry('/out/x')).toEqual(['/out/x']);
    await rig.renderer.idle();
    expect(rig.service.applied.slice(tried)).toEqual(['change x=bad y=1', 'restore x=1 y=1']);
    expect(rig.status('x').lastError).toContain('confetctl render retry /out/x');
    rig.service.refuses = () => false;
    expect(rig.renderer.retry('')).toEqual(['/out/x', '/out/y']);
    await rig.renderer.idle();
    expect(both(rig)).toEqual(['bad', 'bad too']);
    expect(rig.renderer.retry('')).toEqual([]);
    expect(() => rig.renderer.retry('/out/z')).toThrow('no resource has dest /out/z');
  });

  it('neither hold up another file nor miss its change', async () => {
    const rig = await started();
    await rig.put({ '/a': 'bad, needs y=2' });
    rig.service.refuses = ({ x = '', y }) => x.includes('bad') && y !== '2';
    await rig.advance(120_000);
    await rig.put({ '/b': '2' });
    expect(both(rig)).toEqual(['bad, needs y=2', '2']);
    expect(rig.service.applied.slice(-2)).toEqual(['change x=1 y=2', 'change x=bad, needs y=2 y=2']);
  });

  it('are tried again in halves if several files were refused together', async () => {
    const names = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h'];
    const keys = (value: string) => Object.fromEntries(names.map((name) => [`/${name}`, value]));
    const rig = new Rig({ source: sourceOf(keys('1')) });
    for (const name of names) rig.template(name, `$/${name}`);
    await rig.start(...names.map((name) => resource(name, WEB)));
    await rig.put({ ...keys('2'), '/c': 'bad' });
    const refused = () => names.filter((name) => rig.out(name) === '1').join('');
    expect(refused()).toBe('abcdefgh');
    await rig.advance(60_000);
    expect(refused()).toBe('abcdefgh');
    await rig.advance(60_000);
    expect(refused()).toBe('abcd');
    for (let minute = 0; minute < 600; minute++) await rig.advance(60_000);
    expect(refused()).toBe('c');
    expect(rig.status('c')).toMatchObject({ state: 'failed', pending: '' });
    expect(rig.service.applied.length).toBeLessThan(16);
  });

  it('are tried again when a paused file is resumed, which they may have lacked', async () => {
    const rig = await started();
    await rig.renderer.pause('/out/y', 0);
    rig.files.put('/out/y', 'half edited');
    rig.service.refuses = ({ y }) => y === 'half edited';
    await rig.put({ '/a': '2' });
    expect(rig.out('x')).toBe('1');
    rig.files.put('/out/y', '1');
    await rig.renderer.resume('/out/y');
    await rig.renderer.idle();
    await rig.advance(60_000);
    expect(rig.out('x')).toBe('2');
  });

  it('disturb the service less and less often while other files change', async () => {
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
  it.each(['/state', undefined])(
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
      expect(service.applied.slice(2)).toEqual(['change x=bad y=1', 'restore x=2 y=1']);
      expect(service.running).toEqual({ x: '2', y: '1' });
      expect(before).toEqual(['1', '2', undefined]);
    },
  );
});

describe('a file that an operator edits while its service takes it', () => {
  it.each([0, 3])(
    'is restored if the service refuses it, with a backup of the edit (backup = %i)',
    async (backup) => {
      const rig = await started({}, { backup });
      rig.service.during = () => {
        if (rig.out('x') === 'bad') rig.files.put('/out/x', 'bad, by hand', 0o600);
      };
      await rig.put({ '/a': 'bad' });
      expect(rig.out('x')).toBe('1');
      expect(rig.files.text('/state/backup/out/x.1')).toBe('bad, by hand');
      expect(rig.files.text('/state/backup/out/x.2')).toBe(backup === 0 ? undefined : '1');
      expect(rig.log.join()).toContain(
        '/out/x was edited meanwhile: the edit is kept as /state/backup/out/x.1',
      );
    },
  );

  it('stays as it is if it is paused and confetd was killed', async () => {
    const { source, service, files } = await started();
    files.fail = (step, path) => {
      if (step === 'rename' && path === '/out/y') files.crashAt = 0;
      return undefined;
    };
    source.put({ '/a': '2', '/b': '2' });
    await files.crashed;
    const rig = new Rig({ source, service, files: files.reboot('all') });
    await rig.renderer.start();
    await rig.renderer.pause('', 0);
    rig.files.put('/out/x', 'by hand');
    await rig.adopt(...pair());
    await rig.renderer.idle();
    expect(rig.out('x')).toBe('by hand');
  });
});

describe('a refused file that can’t be replaced because the disk is full', () => {
  it('is only restored, and not tried again', async () => {
    const rig = await started();
    rig.service.endsWhenBad = true;
    let isFull = false;
    let tries = 0;
    rig.service.during = () => {
      isFull = true;
    };
    rig.files.fail = (step, path) => {
      if (!isFull || step !== 'create' || !path.startsWith('/out')) return undefined;
      tries++;
      return systemError('ENOSPC', path);
    };
    await rig.put({ '/a': 'bad' });
    for (let second = 0; second < 3_600; second++) await rig.advance(1_000);
    expect(tries).toBeLessThan(200);
    expect(rig.service.applied.slice(1)).toEqual(['change x=bad y=1']);
    expect(rig.status('x').state).toBe('failed');
    expect(rig.status('x').lastError).toMatch(
      /^web refused the new file: no new workers\nweb: \[emerg\] bad line\nThe previous one can't be restored/,
    );
    rig.service.during = () => {};
    isFull = false;
    await rig.advance(60_000);
    expect(rig.service.running).toEqual({ x: '1', y: '1' });
    expect(rig.service.applied.slice(2)).toEqual(['restore x=1 y=1']);
    expect(rig.status('x')).toMatchObject({ state: 'failed', pending: '' });
    expect(rig.status('x').lastError).toContain('the previous one was restored');
  });
});

describe('a service that refuses the previous files as well', () => {
  it('keeps them, is asked again with growing rests, and says so', async () => {
    const rig = await started();
    rig.service.refuses = () => true;
    await rig.put({ '/a': '2' });
    expect(rig.out('x')).toBe('1');
    expect(rig.status('x').state).toBe('failed');
    expect(rig.status('x').lastError).toContain('It refuses the previous one as well');
    expect(rig.status('x').pending).toMatch(/reload/);
    const before = rig.service.applied.length;
    for (let minute = 0; minute < 60; minute++) {
      await rig.advance(60_000);
      await rig.renderer.reconcileNow();
      await rig.adopt(...pair());
      await rig.renderer.idle();
    }
    // After 1, 3, 7, 15 and 31 minutes.
    expect(rig.service.applied.slice(before)).toEqual(Array(5).fill('restore x=1 y=1'));
    expect(rig.renderer.retry('/out/y')).toEqual(['/out/y']);
    await rig.renderer.idle();
    expect(rig.service.applied).toHaveLength(before + 6);
    rig.service.refuses = () => false;
    await rig.advance(3_600_000);
    expect(rig.status('y')).toMatchObject({ state: 'in_sync', pending: '' });
    expect(rig.status('x')).toMatchObject({ state: 'failed', pending: '' });
    expect(rig.status('x').lastError).toContain('the previous one was restored');
  });
});

describe('an obstacle', () => {
  it('leaves the file alone until it is gone, and lets other files through', async () => {
    const rig = await started();
    rig.service.obstacleIn = (content) => (content === ':80' ? 'port 80 belongs to apache2' : undefined);
    await rig.put({ '/a': ':80', '/b': '2' });
    expect(both(rig)).toEqual(['1', '2']);
    expect(rig.status('x')).toMatchObject({
      state: 'failed',
      lastError: "web can't use the new file: port 80 belongs to apache2",
    });
    expect(rig.service.applied.at(-1)).toBe('change x=1 y=2');
    rig.service.obstacleIn = () => undefined;
    await rig.advance(2_000);
    expect(both(rig)).toEqual([':80', '2']);
  });

  it('holds the whole [[group]] of the file, but no other file once the group is removed', async () => {
    const rig = await started({}, { groupName: 'g' });
    rig.service.obstacleIn = (content) => (content === ':80' ? 'port 80 belongs to apache2' : undefined);
    await rig.put({ '/a': ':80', '/b': '2' });
    expect(both(rig)).toEqual(['1', '1']);
    expect(rig.status('y')).toMatchObject({ state: 'held' });
    await rig.adopt(...pair());
    await rig.renderer.idle();
    expect(both(rig)).toEqual(['1', '2']);
  });
});

describe('a service that is stopped, or shows nothing', () => {
  it.each([
    ['is stopped', 'it was stopped'],
    ['shows nothing', 'nothing to see'],
  ] as const)('%s: the file is in place, with a warning', async (status, reason) => {
    const rig = await started();
    rig.service.status = status;
    await rig.put({ '/a': '2' });
    expect(rig.out('x')).toBe('2');
    expect(rig.status('x')).toMatchObject({ state: 'in_sync', lastError: '' });
    expect(rig.status('x').warning).toContain(reason);
    rig.service.status = 'runs';
    await rig.put({ '/a': '3' });
    expect(rig.status('x').warning).toBe('');
  });
});

describe('a run that only renders once', () => {
  async function once(rig: Rig, pass: Partial<PassOptions> = {}) {
    const options = { templates: '/c/templates', stateDirectory: undefined, pass };
    const { ok, files } = await renderOnce(pair(), rig.source, rig.ports, {
      ...options,
      signal: new AbortController().signal,
    });
    return [ok, ...files.map(({ status, error }) => `${status} ${error.split('\n')[0]}`.trim())];
  }

  it('restores what the service refuses, and fails; it tries the same contents each time', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': 'bad', '/b': '1' }) });
    rig.template('x', '$/a').template('y', '$/b').files.put('/out/x', 'old');
    const why = 'web refused the new file, and the previous one was restored: no new workers';
    expect(await once(rig)).toEqual([false, `failed ${why}`, `failed ${why}`]);
    expect(both(rig)).toEqual(['old', undefined]);
    await once(rig);
    expect(rig.service.applied.filter((one) => one.startsWith('change'))).toHaveLength(2);
    rig.service.status = 'is stopped';
    expect(await once(rig)).toEqual([true, 'written', 'written']);
    expect(rig.log.join()).toContain('web: it was stopped');
  });

  it('leaves samples in place on a machine without their service', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1', '/b': '1' }) })
      .template('x', '$/a')
      .template('y', '$/b');
    const answer = { status: 'refused', reason: 'web is not installed', output: '', steps: [] } as const;
    rig.service.apply = async () => ({ ...answer, disturbed: false });
    expect(await once(rig, { skipsUnavailable: true })).toEqual([true, 'written', 'written']);
    expect(both(rig)).toEqual(['1', '1']);
  });

  it('asks nothing of the service with sync-only', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1', '/b': '1' }) })
      .template('x', '$/a')
      .template('y', '$/b');
    expect(await once(rig, { syncOnly: true })).toEqual([true, 'written', 'written']);
    expect(rig.service.applied).toEqual([]);
  });
});

describe('a reload of a service that the end of confetd cuts off', () => {
  it('is repeated at the next start; after that the previous files come back, and it waits for a change', async () => {
    let rig = await started();
    const { source, service } = rig;
    await rig.renderer.shutdown();
    source.put({ '/a': '2' });
    const starts: string[] = [];
    for (let start = 0; start < 6; start++) {
      const before = service.applied.length;
      rig = new Rig({ source, service, files: rig.files.reboot('all') });
      // Whatever reloads the service also stops confetd.
      service.during = () => {
        void rig.renderer.shutdown(0);
        rig.clock.advance(0);
      };
      await rig.start(...pair());
      await rig.renderer.shutdown(0);
      starts.push(service.applied.slice(before).join());
    }
    const [change, restore] = ['change x=2 y=1', 'restore x=1 y=1'];
    expect(starts).toEqual([change, change, restore, restore, '', '']);
    service.during = () => {};
    rig = new Rig({ source, service, files: rig.files.reboot('all') });
    await rig.start(...pair());
    expect(rig.status('x')).toMatchObject({ state: 'failed', pending: 'reload at the next change' });
    expect(rig.status('x').lastError).toContain('Does its reload restart confetd?');
    await rig.put({ '/a': '3' });
    expect(service.running).toEqual({ x: '3', y: '1' });
  });
});

describe('a service that was taking a file when confetd was killed', () => {
  it('has to prove it at the next start, even if the source can’t be reached', async () => {
    const rig = await started();
    const { source, service } = rig;
    const resumed: (boolean | undefined)[] = [];
    service.endsWhenBad = true;
    rig.files.fail = (step) => {
      if (step === 'applied') rig.files.crashAt = 0;
      return undefined;
    };
    expect(service.isResumed).toBe(false);
    source.put({ '/a': 'bad' });
    await rig.files.crashed;
    expect(service.running).toBeUndefined();
    const again = new Rig({ source, service, files: rig.files.reboot('all') });
    await again.renderer.start();
    service.during = () => void resumed.push(service.isResumed);
    await again.adopt(...pair());
    await again.renderer.idle();
    // What the service did before can't excuse the file: it may have read it before confetd was killed.
    expect(resumed).toEqual([true, undefined]);
    expect(again.out('x')).toBe('1');
    expect(service.running).toEqual({ x: '1', y: '1' });
  });
});
