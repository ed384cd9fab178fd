import { describe, expect, it } from 'vitest';
import { type Log, silentLog } from '../../../../src/lib/io/log.js';
import { NodeClock } from '../../../../src/lib/node/clock.js';
import { commandRunner } from '../../../../src/lib/subprocess/run.js';
import type { CommandResult } from '../../../../src/lib/subprocess/types.js';
import { type HookOptions, HookRunner } from '../../../../src/render/hooks/runner.js';
import { put } from './events.js';
import { ManualCommand } from './manual-command.js';

const batch = (revision: number, ...keys: string[]) => ({
  revision,
  events: keys.map((key) => put(key, revision)),
});

function setup(options: Partial<HookOptions> = {}) {
  const runs = new ManualCommand();
  const hook = new HookRunner({
    name: 'h',
    command: 'x',
    timeoutMs: 1000,
    run: runs.run,
    log: silentLog,
    ...options,
  });
  return { runs, hook };
}

describe('HookRunner', () => {
  it('runs one command at a time, and passes events that arrive meanwhile to the next run, in order', async () => {
    const { runs, hook } = setup();
    hook.push(batch(1, '/a', '/b'));
    hook.push(batch(2, '/a'));
    hook.push(batch(3, '/c'));
    expect(runs.started).toHaveLength(1);
    await runs.end();
    expect(runs.started).toHaveLength(2);
    await runs.end();
    expect([runs.keys(0), runs.keys(1)]).toEqual([
      ['/a', '/b'],
      ['/a', '/c'],
    ]);
    expect(runs.started[1]?.env).toMatchObject({
      CONFETD_KEY: '/c',
      CONFETD_REVISION: '3',
      CONFETD_COUNT: '2',
    });
    await hook.idle();
    expect(runs.started).toHaveLength(2);
  });

  it('continues after a failure', async () => {
    const results: CommandResult[] = [];
    const { runs, hook } = setup({ onResult: (result) => results.push(result) });
    hook.push(batch(1, '/a'));
    hook.push(batch(2, '/b'));
    await runs.end(false);
    expect(runs.keys(1)).toEqual(['/b']);
    await runs.end();
    expect(results.map(({ exit }) => exit)).toMatchObject([{ code: 1 }, { code: 0 }]);
  });

  it('warns when events are coalesced, and signals backpressure', async () => {
    const warnings: string[] = [];
    const log: Log = { ...silentLog, warn: (_fields, message) => warnings.push(message) };
    const { runs, hook } = setup({ log, limits: { maxEvents: 3, maxBytes: 1 << 20, maxKeys: 100 } });
    hook.push(batch(1, '/first'));
    const accepted = Array.from({ length: 10 }, (_, at) => hook.push(batch(at + 2, `/k${at % 2}`)));
    expect(accepted.slice(0, 3)).toEqual([true, true, true]);
    expect(accepted.slice(3)).not.toContain(true);
    expect(warnings).toHaveLength(1);
    await runs.end();
    expect(new Set(runs.keys(1))).toEqual(new Set(['/k0', '/k1']));
    expect(runs.started[1]?.env).toMatchObject({
      CONFETD_COUNT: '10',
      CONFETD_REVISION: '11',
    });
  });

  it('terminates its command when closed, and starts no other', async () => {
    const { runs, hook } = setup();
    hook.push(batch(1, '/a'));
    hook.push(batch(2, '/b'));
    await hook.close();
    expect(runs.started).toHaveLength(1);
    hook.push(batch(3, '/c'));
    await hook.idle();
    expect(runs.started).toHaveLength(1);
  });

  it('gives a real command its batch and its variables', async () => {
    let output = '';
    const { hook } = setup({
      run: commandRunner(new NodeClock()),
      timeoutMs: 10_000,
      command: 'cat; echo "$ETCD_WATCH_ACTION $ETCD_WATCH_KEY=$ETCD_WATCH_VALUE@$ETCD_WATCH_MODIFIED_INDEX"',
      onOutput: (chunk) => {
        output += chunk;
      },
    });
    const value = 'a "b"\n$c';
    hook.push({
      revision: 7,
      events: [put('/a', 7, value), { type: 'delete', key: '/b c', value: '', modRevision: 7 }],
    });
    await hook.idle();
    expect(output).toBe(
      `{"type":"put","action":"set","key":"/a","value":${JSON.stringify(value)},"modRevision":7}\n` +
        '{"type":"delete","action":"delete","key":"/b c","modRevision":7}\n' +
        'delete /b c=@7\n',
    );
  });
});
