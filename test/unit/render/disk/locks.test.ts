import { describe, expect, test, vi } from 'vitest';
import type { HostLocks } from '../../../../src/render/disk/locks.ts';
import { type OnceSettings, renderOnce } from '../../../../src/render/once.ts';
import { DIRECTORY_LOCKED } from '../../../support/messages.ts';
import type { MemoryFiles } from '../scenarios/support/memory-files.ts';
import { Rig, resource, sourceOf } from '../scenarios/support/rig.ts';

const OTHER = 4711;
const SELF = 1;
const RESOURCES = [resource('x', { verifyCmd: 'verify' }), resource('y')];

/** A process on a host where `holders` has the process ID for each locked path. */
function rigOf(holders: Map<string, number>, files?: MemoryFiles): Rig {
  const lock: HostLocks['lock'] = async (path) => {
    const pid = holders.get(path) ?? SELF;
    holders.set(path, pid);
    return pid === SELF ? undefined : { pid };
  };
  const unlock = (path: string): void => {
    if (holders.get(path) === SELF) holders.delete(path);
  };
  const unlockAll = (): void => {
    for (const path of holders.keys()) unlock(path);
  };
  const deps = { createLocks: () => ({ lock, lockDirectory: lock, unlock, unlockAll }) };
  const rig = new Rig({ source: sourceOf({ '/a': '1' }), deps, ...(files && { files }) });
  return rig.template('x', '$/a').template('y', '$/a');
}

describe('a daemon', () => {
  test('refuses a state directory that is in use, and leaves it alone', async () => {
    const rig = rigOf(new Map([['/state', OTHER]]));
    rig.files.put('/state/a.tmp', '');
    await expect(rig.renderer.start()).rejects.toThrow(
      `the state directory /state ${DIRECTORY_LOCKED} (pid 4711): stop it, or set --state-dir`,
    );
    expect(rig.files.paths('/state')).toEqual(['/state/a.tmp']);
  });

  test('reports a destination that is in use, renders the others, and takes it over once it is free', async () => {
    const holders = new Map([['/out/x', OTHER]]);
    const rig = await rigOf(holders).start(...RESOURCES);
    expect([rig.out('x'), rig.out('y'), rig.status('x').state]).toEqual([undefined, '1', 'failed']);
    expect(rig.status('x').lastError).toContain('/out/x is managed by another confetd (pid 4711): stop it');
    holders.delete('/out/x');
    await rig.advance(60_000);
    expect([rig.out('x'), rig.status('x').state]).toEqual(['1', 'up_to_date']);
  });

  test('releases a destination that is no longer declared', async () => {
    const holders = new Map<string, number>();
    const rig = await rigOf(holders).start(...RESOURCES);
    await rig.configure(resource('y'));
    await rig.renderer.idle();
    expect([...holders.keys()]).toEqual(['/state', '/out/y']);
  });

  test('finishes a journal only once it has the lock', async () => {
    const killed = await rigOf(new Map()).start(...RESOURCES);
    killed.onRun = () => (killed.files.crashAt = 0);
    killed.source.put({ '/a': 'bad' });
    await killed.files.crashed;
    const holders = new Map([['/out/x', OTHER]]);
    const rig = rigOf(holders, killed.files.reboot('all'));
    rig.onRun = () => (rig.out('x') === 'bad' ? 1 : 0);
    await rig.start(...RESOURCES);
    expect([rig.out('x'), rig.commands]).toEqual(['bad', []]);
    holders.delete('/out/x');
    await rig.advance(60_000);
    expect(rig.out('x')).toBe('1');
  });
});

describe('a one-shot run', () => {
  /** Starts one, and resolves once it waits. */
  async function waiting(rig: Rig, settings: Partial<OnceSettings> = {}) {
    const { signal } = new AbortController();
    const all = { templates: '/c/templates', stateDirectory: '/state', lockTimeoutMs: 5_000, signal };
    const result = renderOnce(RESOURCES, rig.source, rig.deps, { ...all, ...settings });
    await vi.waitFor(() => expect(rig.log.join()).toContain('waiting up to 5 s'));
    return { result };
  }

  test.each(['/state', '/out/y'])(
    'waits for %s without holding a destination, and releases all',
    async (path) => {
      const holders = new Map([[path, OTHER]]);
      const rig = rigOf(holders);
      const { result } = await waiting(rig);
      expect([holders.has('/out/x'), rig.out('x')]).toEqual([false, undefined]);
      holders.delete(path);
      rig.clock.advance(1_000);
      expect([(await result).ok, rig.out('y'), holders.size]).toEqual([true, '1', 0]);
    },
  );

  test('fails for a destination that stays in use, and renders the others', async () => {
    const rig = rigOf(new Map([['/out/y', OTHER]]));
    const { result } = await waiting(rig);
    rig.clock.advance(5_000);
    expect(await result).toMatchObject({
      ok: false,
      files: [{ state: 'UpToDate' }, { state: 'Failed', error: expect.stringContaining('pid 4711') }],
    });
  });

  test('stops waiting when it is interrupted', async () => {
    const abort = new AbortController();
    const { result } = await waiting(rigOf(new Map([['/state', OTHER]])), { signal: abort.signal });
    abort.abort();
    await expect(result).rejects.toMatchObject({ code: 'data_dir_in_use' });
  });
});
