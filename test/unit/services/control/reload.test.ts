import { beforeEach, describe, expect, test } from 'vitest';
import type { CommandOptions, CommandResult } from '../../../../src/lib/subprocess/index.ts';
import { webSpec } from '../fake-web-server.ts';
import { apply, host, newHost, setSpec, steps, web } from '../service-fixture.ts';

beforeEach(newHost);

describe('a restart', () => {
  test.each([
    [undefined, 'SIGTERM'],
    ['SIGINT', 'SIGINT'],
  ] as const)('with the stop_signal %s sends %s', async (stopSignal, sent) => {
    setSpec({ ...webSpec, reload: 'restart', stopSignal });
    const received: string[] = [];
    const onSignal = (signal: string): void => {
      received.push(signal);
      web.crash();
    };
    Object.assign(web.main ?? {}, { onSignal });
    expect(steps(await apply('second'))[0]).toContain(`${sent} to web`);
    expect(received).toEqual([sent]);
  });

  test('that fails quotes the new process, and not the shutdown of the old one', async () => {
    setSpec({ ...webSpec, reload: 'restart' });
    const onSignal = (): void => {
      host.texts.set(webSpec.logFile ?? '', 'an old line\nshutting down\n');
      web.crash();
    };
    Object.assign(web.main ?? {}, { onSignal });
    expect(await apply('broken')).toMatchObject({ status: 'rejected', output: 'web: broken' });
  });
});

describe('before_reload_cmd', () => {
  /** Returns the options of the reloads so far. */
  function answer(...results: Partial<CommandResult>[]): readonly CommandOptions[] {
    const reloads: CommandOptions[] = [];
    setSpec({ ...webSpec, reload: { command: ['reload'], beforeCmd: ['before'] }, proof: { type: 'exit' } });
    host.commands.set('before', () => results.shift() ?? {});
    host.commands.set('reload', (options) => {
      reloads.push(options);
      return {};
    });
    return reloads;
  }

  test.each([
    [{ output: 'a warning\n600 notes\n' }, 600_000],
    [{ output: '99999999999\n' }, 86_400_000],
    [{ output: 'no number\n' }, 0],
    [{ output: '600\n', ok: false }, 0],
  ])('with the result %j gives the reload %d ms more', async (result, extraMs) => {
    const reloads = answer(result);
    expect(await apply('second')).toMatchObject({ status: 'active' });
    expect(reloads).toMatchObject([{ timeoutMs: webSpec.reloadTimeoutMs + extraMs }]);
  });

  test('has notes for the rollback of its own change only', async () => {
    const reloads = answer(...['a', 'b c', 'd'].map((notes) => ({ output: `0 ${notes}\n` })));
    await apply('second');
    await apply('third');
    await apply('second', { purpose: 'rollback' });
    expect(reloads.map(({ env }) => env?.CONFETD_BEFORE_CHANGE)).toEqual(['', '', 'b c']);
  });
});
