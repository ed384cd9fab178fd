import { beforeEach, describe, expect, test, vi } from 'vitest';
import { sleep } from '../../../../src/lib/io/index.ts';
import type { Analysis } from '../../../../src/services/drivers/driver.ts';
import { recipeDriver } from '../../../../src/services/drivers/recipe/driver.ts';
import { createServices } from '../../../../src/services/services.ts';
import { activate } from '../../../support/activate.ts';
import { CONFIG } from '../fake-web-server.ts';
import { filesWith, host, newHost, setSpec, spec, web } from '../service-fixture.ts';

beforeEach(newHost);

interface Situation {
  readonly text?: string;
  readonly isReloadSafe?: boolean;
  /** Whether a runtime update succeeds. By default, there is none. */
  readonly updates?: boolean;
  readonly arrange?: () => void;
  /** Happens after the plan, and before the signal. */
  readonly meanwhile?: () => void;
}

/** Activates a change with a deferred check. `calls` is all that was done, in order. */
async function run(situation: Situation, passes: () => Promise<boolean>) {
  const { text = 'second', isReloadSafe = false, updates, arrange, meanwhile } = situation;
  const calls: string[] = [];
  const noting =
    <Args extends unknown[], Result>(name: string, call: (...args: Args) => Result) =>
    (...args: Args): Result => {
      calls.push(name);
      return call(...args);
    };
  arrange?.();
  const send = host.processes.signal.bind(host.processes);
  vi.spyOn(host.processes, 'signal').mockImplementation((process, name) => {
    send(process, name);
    calls.push(name);
  });
  host.daemons.set(
    `web -c ${CONFIG}`,
    noting('start', () => web.start()),
  );
  const update: Analysis['update'] =
    updates === undefined
      ? undefined
      : {
          needsCheck: false,
          isLikelyToFail: false,
          run: noting('update', async () => ({ ok: updates, text: '' })),
        };
  const service = createServices(host, (_spec, _host, inspector) => {
    const driver = recipeDriver(host, inspector);
    return {
      ...driver,
      async analyze(...args) {
        meanwhile?.();
        return { ...(await driver.analyze(...args)), isReloadSafe, update };
      },
    };
  })(spec);
  const files = filesWith(text).map((file) => ({ ...file, allowsRestart: true }));
  host.texts.set(CONFIG, text);
  const steps = { check: noting('check', passes), onRestart: noting('record', async () => {}) };
  const change = { files, purpose: 'change', checkMs: 0, ...steps } as const;
  const result = await host.finish(activate(service, change, new AbortController().signal));
  // This would hang if the service were still locked.
  await host.finish(service.prepare(files));
  return { ...result, calls: calls.join(' ') };
}

function differUntilRestart(): void {
  const { main } = web;
  setSpec({ ...spec, compareCmd: ['compare'] });
  host.commands.set('compare', () =>
    web.main === main ? { ok: false, exit: { type: 'exited', code: 1 } } : {},
  );
}

describe.each<[string, Situation, string, string]>([
  ['a reload', {}, 'check SIGHUP', 'active'],
  ['a safe reload', { isReloadSafe: true }, 'SIGHUP check', 'active'],
  ['an update that fails', { updates: false }, 'update check SIGHUP', 'active'],
  [
    'a restart',
    { arrange: () => setSpec({ ...spec, reload: 'restart' }) },
    'check record SIGTERM start',
    'active',
  ],
  [
    'a restart after an update',
    { updates: true, arrange: differUntilRestart },
    'update check record SIGTERM start',
    'active',
  ],
  [
    'a crash before a safe reload',
    { isReloadSafe: true, meanwhile: () => web.crash() },
    'check start',
    'active',
  ],
  [
    'a stop before a safe reload',
    { isReloadSafe: true, meanwhile: () => web.main?.onSignal('SIGTERM') },
    'check',
    'stopped',
  ],
])('%s', (_name, situation, calls, status) => {
  test(`takes: ${calls}`, async () => {
    expect(await run(situation, async () => true)).toMatchObject({ calls, status });
  });

  test('ends at a check that fails', async () => {
    expect(await run(situation, async () => false)).toMatchObject({
      calls: calls.replace(/check.*/, 'check'),
      status: 'rejected',
      notified: !calls.startsWith('check'),
    });
  });
});

test('a runtime update that succeeds needs no check', async () => {
  expect(await run({ updates: true }, async () => false)).toMatchObject({
    calls: 'update',
    status: 'active',
  });
});

test("a check that throws releases the service, and isn't held against the files", async () => {
  const result = await run({ isReloadSafe: true }, () => Promise.reject(new Error('too many open files')));
  expect(result).toMatchObject({ calls: 'SIGHUP check', status: 'rejected', mayHeal: true });
});

test('a slow check extends the timeout of the proof', async () => {
  const result = await run({ text: 'broken', isReloadSafe: true }, () =>
    sleep(host.clock, 2_000).then(() => true),
  );
  expect(result.reason).toContain('within 7 s');
});
