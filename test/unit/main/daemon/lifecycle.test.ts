import { expect, test } from 'vitest';
import { silentLog } from '../../../../src/lib/io/log.ts';
import { Lifecycle, StartupInterruptedError } from '../../../../src/main/daemon/lifecycle.ts';
import { ManualClock } from '../../../support/clocks.ts';

function setup(onTerminal = false) {
  const clock = new ManualClock();
  const listeners = new Map<string, () => void>();
  const exits: number[] = [];
  const reloads: number[] = [];
  const lines: string[] = [];
  const lifecycle = new Lifecycle(
    { on: (signal, listener) => listeners.set(signal, listener), exit: (code) => exits.push(code) },
    clock,
    {
      onTerminal,
      log: {
        ...silentLog,
        info: (_fields, message) => lines.push(message),
        error: (_fields, message) => lines.push(message),
      },
    },
  );
  lifecycle.onReload(() => reloads.push(clock.monotonicMs()));
  let code: number | undefined;
  lifecycle.exitCode.then(
    (exitCode) => {
      code = exitCode;
    },
    () => {},
  );
  const send = async (signal: string): Promise<number | undefined> => {
    listeners.get(signal)?.();
    await clock.yield();
    return code;
  };
  return { clock, lifecycle, exits, reloads, lines, send };
}

test('a duplicate signal that npm forwards is ignored; a later one exits immediately', async () => {
  const { clock, exits, lines, send } = setup();
  expect(await send('SIGINT')).toBe(0);
  clock.advance(20);
  await send('SIGINT');
  expect([exits, lines]).toEqual([[], ['SIGINT: stopping']]);
  clock.advance(1_000);
  await send('SIGINT');
  expect(exits).toEqual([1]);
});

test('a second, different signal exits immediately', async () => {
  const { exits, send } = setup();
  await send('SIGTERM');
  await send('SIGINT');
  expect(exits).toEqual([1]);
});

test('SIGHUP stops a daemon on a terminal, and otherwise reloads the configuration', async () => {
  const closed = setup(true);
  expect(await closed.send('SIGHUP')).toBe(0);
  expect(closed.reloads).toEqual([]);
  const service = setup(false);
  expect(await service.send('SIGHUP')).toBeUndefined();
  expect(service.reloads).toHaveLength(1);
  expect(service.lines).toEqual(['SIGHUP: reading conf.d and the templates again']);
});

test('an error stops the daemon, even if nothing awaits the exit code yet', async () => {
  const { lifecycle } = setup();
  const reason = new Error('the data directory is an old copy');
  lifecycle.fail(reason);
  lifecycle.stop(0);
  await expect(lifecycle.exitCode).rejects.toBe(reason);
});

test('parts are closed in reverse order, also after one of them has failed', async () => {
  const { lifecycle, lines } = setup();
  lifecycle.add({ close: async () => void lines.push('first') });
  lifecycle.add({ close: () => Promise.reject(new Error('second')) });
  lifecycle.add({ close: async () => void lines.push('third') });
  await lifecycle.closeAll();
  expect(lines).toEqual(['third', 'while stopping: second', 'first']);
});

test('a signal interrupts a step of the start, without waiting for it', async () => {
  const { lifecycle, send } = setup();
  expect(await lifecycle.interruptibly(async () => 'done')).toBe('done');
  const signals: AbortSignal[] = [];
  const step = lifecycle.interruptibly((signal) => new Promise(() => signals.push(signal)));
  const error = step.catch((reason: unknown) => reason);
  await send('SIGTERM');
  expect(await error).toBeInstanceOf(StartupInterruptedError);
  expect(await error).toMatchObject({ exitCode: 0 });
  expect(signals.map(({ aborted }) => aborted)).toEqual([true]);
});
