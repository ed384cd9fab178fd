import { beforeEach, describe, expect, test } from 'vitest';
import type { Analysis } from '../../../../src/services/drivers/driver.ts';
import { recipeDriver } from '../../../../src/services/drivers/recipe/driver.ts';
import { createServices } from '../../../../src/services/services.ts';
import { activate, type TestChange } from '../../../support/activate.ts';
import { CONFIG } from '../fake-web-server.ts';
import { filesWith, host, newHost, setSpec, spec, steps, web } from '../service-fixture.ts';

beforeEach(newHost);

/** Prepares and applies a change with a driver that adds `more` to its analysis. `calls` is what has happened. */
async function change(text: string, more: Partial<Analysis>, passes = true, other: Partial<TestChange> = {}) {
  const calls: string[] = [];
  const service = createServices(host, (_spec, _host, inspector) => {
    const driver = recipeDriver(host, inspector);
    return {
      ...driver,
      async analyze(...args) {
        calls.push('analyze');
        return { ...(await driver.analyze(...args)), ...more };
      },
    };
  })(spec);
  const files = filesWith(text).map((file) => ({ ...file, ...other.files?.[0], after: file.after }));
  const preparation = await host.finish(service.prepare(files));
  host.texts.set(CONFIG, text);
  const check = async (): Promise<boolean> => {
    await new Promise<void>((resolve) => host.clock.schedule(100, resolve));
    calls.push(`checked while it runs with ${web.loaded}`);
    return passes;
  };
  const request = {
    purpose: 'change',
    checkMs: 0,
    ...other,
    files,
    ...(preparation.defersCheck && { check }),
  } as const;
  const result = await host.finish(activate(service, request, new AbortController().signal, preparation));
  return { calls, result };
}

const update = (ok: boolean) => ({
  needsCheck: false,
  isLikelyToFail: false,
  run: async () => ({ ok, text: 'sent' }),
});

describe('the plan of a change', () => {
  test('is made once, and a runtime update needs no check', async () => {
    const { calls, result } = await change('second', { update: update(true) });
    expect([calls, steps(result)]).toEqual([['analyze'], ['+ update: sent']]);
  });

  test('has the files checked before the reload that follows a failed update', async () => {
    const { calls, result } = await change('second', { update: update(false) });
    expect([calls.at(-1), result.status, web.loaded]).toEqual([
      'checked while it runs with first',
      'active',
      'second',
    ]);
  });

  test("doesn't reload files that fail that check, but has their rollback reloaded", async () => {
    const { result } = await change('second', { update: update(false) }, false);
    expect([result.status, result.notified, web.loaded]).toEqual(['rejected', true, 'first']);
  });

  test("doesn't restart with files that fail that check, after an update that hasn't taken effect", async () => {
    setSpec({ ...spec, compareCmd: ['compare'] });
    host.commands.set('compare', () => ({ ok: false, exit: { type: 'exited', code: 1 }, output: 'differs' }));
    const files = filesWith('').map((file) => ({ ...file, allowsRestart: true }));
    const { result } = await change('second', { update: update(true) }, false, { files });
    expect([result.status, result.notified, web.loaded]).toEqual(['rejected', true, 'first']);
  });

  test('has no runtime update for a part of the files, if it had none for all of them', async () => {
    const service = createServices(host, (_spec, _host, inspector) => {
      const driver = recipeDriver(host, inspector);
      return {
        ...driver,
        analyze: async (...args) => ({
          ...(await driver.analyze(...args)),
          ...(args[0].files.length === 1 && { update: update(true) }),
        }),
      };
    })(spec);
    const files = filesWith('second');
    const other = { dest: '/etc/other.conf', before: undefined, after: Buffer.from('') };
    const preparation = await host.finish(service.prepare([...files, other]));
    host.texts.set(CONFIG, 'second');
    const request = { files, purpose: 'change', checkMs: 0 } as const;
    await host.finish(activate(service, request, new AbortController().signal, preparation));
    expect(web.loaded).toBe('second');
  });

  test('is made again for a resumed change, which is checked first', async () => {
    const { calls } = await change('second', { update: update(true) }, true, { isResumed: true });
    expect(calls).toEqual(['analyze', 'analyze', 'checked while it runs with first']);
  });

  test.each([true, false])('runs the check beside a safe reload, and needs both (%s)', async (passes) => {
    const { calls, result } = await change('second', { isReloadSafe: true }, passes);
    expect(calls.at(-1)).toBe('checked while it runs with second');
    expect(result).toMatchObject({ status: passes ? 'active' : 'rejected', notified: true });
  });

  test.each([
    ['broken', false],
    ['second', true],
  ])(
    'a rejection during a failed check counts only if the workers are the same (%s)',
    async (text, notified) => {
      const rejection = async () => ({ state: 'rejected', reason: 'it has logged an error' }) as const;
      const service = createServices(host, (_spec, _host, inspector) => {
        const driver = recipeDriver(host, inspector);
        return {
          ...driver,
          analyze: async (...args) => ({ ...(await driver.analyze(...args)), isReloadSafe: true }),
          proofStrategy: () => ({ seesWorkers: true, captureBaseline: async () => rejection }),
        };
      })(spec);
      const files = filesWith(text);
      host.texts.set(CONFIG, text);
      const check = () => new Promise<boolean>((resolve) => host.clock.schedule(100, () => resolve(false)));
      const request = { files, purpose: 'change', checkMs: 0, check } as const;
      const result = await host.finish(activate(service, request, new AbortController().signal));
      expect(result).toMatchObject({ status: 'rejected', notified });
    },
  );

  test('says why it takes a reload', async () => {
    const { result } = await change('second', { reloadCause: 'line 3 has changed' });
    expect(steps(result)[0]).toBe('- update: it takes a reload: line 3 has changed');
  });

  test('explains a setting that only a restart can change, or restarts if that is allowed', async () => {
    const more: Partial<Analysis> = {
      startupSettings: () => ({ state: 'incompatible', loaded: '', example: 'listen 80' }),
    };
    const { main } = web;
    expect((await change('broken', more)).result.reason).toMatch(
      /setting: listen 80\. .*allow_restart = true/,
    );
    const files = filesWith('').map((file) => ({ ...file, allowsRestart: true }));
    expect((await change('second', more, true, { files })).result.status).toBe('active');
    expect(web.main).not.toBe(main);
  });
});
