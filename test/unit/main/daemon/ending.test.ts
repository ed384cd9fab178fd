import { expect, test } from 'vitest';
import { silentLog } from '../../../../src/lib/io/log.js';
import { Ending } from '../../../../src/main/daemon/ending.js';
import { ManualClock } from '../../render/engine/rig.js';

function setup(onTerminal = false) {
  const clock = new ManualClock();
  const listeners = new Map<string, () => void>();
  const exits: number[] = [];
  const reloads: number[] = [];
  const lines: string[] = [];
  const ending = new Ending(
    { on: (signal, listener) => listeners.set(signal, listener), exit: (code) => exits.push(code) },
    clock,
    {
      onTerminal,
      reload: () => reloads.push(clock.monotonicMs()),
      log: { ...silentLog, info: (_fields, message) => lines.push(message) },
    },
  );
  let code: number | undefined;
  ending.reached.then(
    (reached) => {
      code = reached;
    },
    () => {},
  );
  const send = async (signal: string): Promise<number | undefined> => {
    listeners.get(signal)?.();
    await clock.yield();
    return code;
  };
  return { clock, ending, exits, reloads, lines, send };
}

test('a signal that npm passes on after the terminal has sent it is the same request; a later one ends at once', async () => {
  const { clock, exits, lines, send } = setup();
  expect(await send('SIGINT')).toBe(0);
  clock.advance(20);
  await send('SIGINT');
  expect([exits, lines]).toEqual([[], ['SIGINT: stopping']]);
  clock.advance(1_000);
  await send('SIGINT');
  expect(exits).toEqual([1]);
});

test('another signal ends at once', async () => {
  const { exits, send } = setup();
  await send('SIGTERM');
  await send('SIGINT');
  expect(exits).toEqual([1]);
});

test('SIGHUP ends a daemon on a terminal, and makes any other one read its configuration again', async () => {
  const closed = setup(true);
  expect(await closed.send('SIGHUP')).toBe(0);
  expect(closed.reloads).toEqual([]);
  const service = setup(false);
  expect(await service.send('SIGHUP')).toBeUndefined();
  expect(service.reloads).toHaveLength(1);
  expect(service.lines).toEqual(['SIGHUP: reading conf.d and the templates again']);
});

test('an error ends the daemon, even if nothing waits for its end yet', async () => {
  const { ending } = setup();
  const reason = new Error('the data directory is an old copy');
  ending.fail(reason);
  ending.reach(0);
  await expect(ending.reached).rejects.toBe(reason);
});
