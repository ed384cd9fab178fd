import { describe, expect, test } from 'vitest';
import { NodeClock } from '../../../../../src/lib/node/clock.ts';
import { commandRunner } from '../../../../../src/lib/subprocess/run.ts';
import { RunningCommand_Kind } from '../../../../../src/proto/generated/render.ts';
import { Rig, resource, sourceOf } from '../support/rig.ts';

describe('check, verify and reload', () => {
  test.each([
    ['check', { checkCmd: 'hangs' }, RunningCommand_Kind.CHECK],
    ['reload', { reloadCmd: 'hangs' }, RunningCommand_Kind.RELOAD],
  ])('says that a %s command is still running', async (_kind, more, kind) => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
    let end = (_exitCode: number): void => {};
    const running = new Promise<void>((started) => {
      rig.onRun = () =>
        new Promise((resolve) => {
          end = resolve;
          started();
        });
    });
    const started = rig.start(resource('x', more));
    await running;
    rig.clock.advance(5_000);
    expect(rig.status('x')).toMatchObject({ state: 'pending', running: { kind, durationMs: 5_000 } });
    end(0);
    await started;
    expect(rig.status('x')).toMatchObject({ state: 'up_to_date', pending: '' });
  });

  test('checks the staged file, and leaves the destination alone where that fails, until it passes', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
    rig.files.put('/out/x', 'old');
    const seen: (string | undefined)[] = [];
    rig.onRun = (command) => {
      if (!command.startsWith('check')) return 0;
      seen.push(rig.files.text(command.split(' ')[1] ?? ''));
      return rig.source.keys.get('/a') === 'good' ? 0 : 1;
    };
    await rig.start(resource('x', { checkCmd: 'check {{.src}}', reloadCmd: 'reload' }));
    expect(rig.out('x')).toBe('old');
    expect(rig.status('x')).toMatchObject({ state: 'failed', lastError: 'Config check failed: exit 1' });
    expect(rig.commands).not.toContain('reload');
    expect(rig.files.paths('/out')).toEqual(['/out/x']);
    await rig.put({ '/a': 'good' });
    expect(rig.out('x')).toBe('good');
    expect(seen).toEqual(['1', 'good']);
    expect(rig.commands.at(-1)).toBe('reload');
  });

  test('a failed check names the line of the destination, not the staged file that is gone', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': 'listen wrong;' }) }).template('x', '$/a');
    rig.output = (command) => `nginx: [emerg] invalid parameter "wrong" in ${command.split(' ')[1]}:1\n`;
    rig.onRun = () => 1;
    await rig.start(resource('x', { checkCmd: 'check {{.src}}' }));
    expect(rig.status('x').lastError).toBe(
      'Config check failed: x:1: invalid parameter "wrong"\n  1 | listen wrong;',
    );
  });

  test.each([{ checkCmd: 'check {{.src}}' }, { verifyCmd: 'verify' }])(
    "the reason survives the lines that follow it, as in Varnish's output: %j",
    async (command) => {
      const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
      rig.output = () => `Symbol not found\n${'a detail\n'.repeat(10)}`;
      rig.onRun = () => 1;
      await rig.start(resource('x', command));
      expect(rig.status('x').lastError).toContain('Symbol not found');
    },
  );

  test('leaves a change that waits for its reload to the next start, even without a state directory', async () => {
    const declared = resource('x', { reloadCmd: 'reload', minReloadIntervalMs: 30_000 });
    const rig = new Rig({ source: sourceOf({ '/a': '1' }), stateDirectory: undefined }).template('x', '$/a');
    await rig.start(declared);
    await rig.put({ '/a': '2' });
    await rig.renderer.shutdown();
    expect([rig.out('x'), rig.commands]).toEqual(['1', ['reload']]);
    const next = await new Rig({ source: rig.source, files: rig.files, stateDirectory: undefined }).start(
      declared,
    );
    expect([next.out('x'), next.commands]).toEqual(['2', ['reload']]);
  });

  test('a failed reload is shown with what the command printed, also after a restart', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
    rig.output = () => 'no such pid\n';
    rig.onRun = () => 1;
    const declared = resource('x', { reloadCmd: 'reload' });
    await rig.start(declared);
    expect(rig.status('x').lastError).toBe('reload failed: exit 1: no such pid');
    expect(rig.events).toContainEqual(expect.objectContaining({ type: 'reload', output: 'no such pid' }));
    await rig.renderer.shutdown();
    const next = new Rig({ source: sourceOf({ '/a': '1' }), files: rig.files });
    next.onRun = () => new Promise(() => {});
    await next.renderer.start();
    await next.configure(declared);
    expect(next.status('x').lastError).toBe('reload failed: exit 1: no such pid');
  });

  test('skips a check that is not there where it is told to: once shown, and never tried again by itself', async () => {
    const options = { skipsUnavailable: true };
    const rig = new Rig({ source: sourceOf({ '/a': '1' }), options }).template('x', '$/a');
    rig.output = () => 'sh: 1: nginx: not found\n';
    rig.onRun = (command) => (command === 'reload' ? 0 : 127);
    await rig.start(resource('x', { checkCmd: 'nginx -t', reloadCmd: 'reload' }));
    await rig.put({ '/a': '2' });
    expect(rig.out('x')).toBe('2');
    expect(rig.status('x')).toMatchObject({
      state: 'up_to_date',
      lastError: '',
      warning: 'check skipped: nginx is not installed',
      check: { ok: true, outcome: 'skipped: nginx is not installed' },
    });
    expect(rig.events.filter(({ type }) => type === 'skipped')).toHaveLength(1);
    const ran = rig.commands.length;
    await rig.advance(120_000);
    expect(rig.commands).toHaveLength(ran);
    rig.onRun = (command) => (command === 'reload' ? 0 : 1);
    await rig.put({ '/a': '3' });
    expect(rig.out('x')).toBe('2');
    expect(rig.status('x').state).toBe('failed');
  });

  test('tries again by itself after 1 to 60 s', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
    let checks = 0;
    rig.onRun = () => (++checks < 9 ? 1 : 0);
    await rig.start(resource('x', { checkCmd: 'check' }));
    const gaps: number[] = [];
    for (let last = rig.clock.monotonicMs(), count = checks; checks < 9;) {
      await rig.advance(100);
      if (checks === count) continue;
      gaps.push(rig.clock.monotonicMs() - last);
      last = rig.clock.monotonicMs();
      count = checks;
    }
    expect(rig.out('x')).toBe('1');
    expect(gaps[0]).toBeLessThanOrEqual(1000);
    expect(Math.max(...gaps)).toBeLessThanOrEqual(60_100);
    expect(gaps.at(-1)).toBeGreaterThanOrEqual(30_000);
  });

  test('swaps every file of a reload group before its one reload, and runs other reload groups beside it', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) });
    for (const name of ['x', 'y', 'slow']) rig.template(name, `${name} $/a`);
    const atReload: unknown[] = [];
    let finishSlow = (): void => {};
    rig.onRun = (command) => {
      if (command === 'slow check')
        return new Promise((resolve) => {
          finishSlow = () => resolve(0);
        });
      if (command === 'reload') atReload.push([rig.out('x'), rig.out('y')]);
      return 0;
    };
    await rig.renderer.start();
    await rig.configure(
      resource('slow', { checkCmd: 'slow check', reloadCmd: 'reload slow' }),
      resource('x', { reloadCmd: 'reload' }),
      resource('y', { reloadCmd: 'reload' }),
    );
    rig.source.sendSnapshot();
    for (let turn = 0; turn < 20; turn++) await rig.clock.yield();
    expect(atReload).toEqual([['x 1', 'y 1']]);
    expect(rig.out('slow')).toBeUndefined();
    finishSlow();
    await rig.renderer.idle();
    expect(rig.out('slow')).toBe('slow 1');
    expect(rig.commands).toEqual(['slow check', 'reload', 'reload slow']);
  });

  test('never cuts a reload short, and swaps only the newest of what came meanwhile', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
    let running = 0;
    const finish: (() => void)[] = [];
    rig.onRun = () => {
      expect(++running).toBe(1);
      return new Promise((resolve) =>
        finish.push(() => {
          running--;
          resolve(0);
        }),
      );
    };
    await rig.renderer.start();
    await rig.configure(resource('x', { reloadCmd: 'reload' }));
    rig.source.sendSnapshot();
    while (finish.length < 1) await rig.clock.yield();
    for (const at of [2, 3, 4]) rig.source.put({ '/a': String(at) });
    for (let turn = 0; turn < 10; turn++) await rig.clock.yield();
    expect(rig.out('x')).toBe('1');
    finish[0]?.();
    while (finish.length < 2) await rig.clock.yield();
    finish[1]?.();
    await rig.renderer.idle();
    expect(rig.out('x')).toBe('4');
    expect(rig.files.seen.get('/out/x')).toEqual(new Set(['1', '4']));
  });

  test('keeps a failed reload due until it succeeds, also across a restart', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
    rig.onRun = () => 1;
    await rig.start(resource('x', { reloadCmd: 'reload' }));
    expect(rig.status('x')).toMatchObject({
      state: 'failed',
      pending: 'reload, retry in 1s',
      reload: { ok: false },
    });
    await rig.advance(1000);
    expect(rig.commands).toEqual(['reload', 'reload']);
    expect(rig.status('x').swaps).toBe(1);

    const again = new Rig({ source: rig.source, files: rig.files.reboot('all') });
    await again.start(resource('x', { reloadCmd: 'reload' }));
    expect(again.commands).toEqual(['reload']);
    expect(again.status('x')).toMatchObject({
      state: 'up_to_date',
      pending: '',
      swaps: 0,
      reload: { ok: true },
    });

    const third = new Rig({ source: rig.source, files: again.files.reboot('all') });
    await third.start(resource('x', { reloadCmd: 'reload' }));
    expect(third.commands).toEqual([]);
  });

  test('brings all previous files of the reload group back where verify fails, and does not reload', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': 'good' }) }).template('x', 'x $/a').template('y', 'y $/a');
    const verified: unknown[] = [];
    rig.onRun = (command) => {
      if (command !== 'verify') return 0;
      verified.push([rig.out('x'), rig.out('y')]);
      return rig.out('x') === 'x bad' ? 1 : 0;
    };
    const shared = { verifyCmd: 'verify', reloadCmd: 'reload' };
    await rig.start(resource('x', shared), resource('y', shared));
    expect(rig.commands).toEqual(['verify', 'reload']);
    await rig.put({ '/a': 'bad' });
    // The second run shows that the new files are at fault.
    expect(verified.slice(-2)).toEqual([
      ['x bad', 'y bad'],
      ['x good', 'y good'],
    ]);
    expect([rig.out('x'), rig.out('y')]).toEqual(['x good', 'y good']);
    expect(rig.commands).toEqual(['verify', 'reload', 'verify', 'verify']);
    expect(rig.status('x').lastError).toBe('verify failed, the file was rolled back: exit 1');
    await rig.put({ '/a': 'better' });
    expect(rig.out('y')).toBe('y better');
    expect(rig.commands).toEqual(['verify', 'reload', 'verify', 'verify', 'verify', 'reload']);
  });

  test('removes a file again that verify rejected and that was not there before', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
    rig.onRun = () => 1;
    await rig.start(resource('x', { verifyCmd: 'verify' }));
    expect(rig.files.paths('/out')).toEqual([]);
  });

  test('passes commands the file, the destination and the revision', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }, 9) }).template('x', '$/a');
    await rig.start(resource('x', { checkCmd: ['c', '{{.src}}', '{{.dest}}'], reloadCmd: 'r {{dest}}' }));
    const [check, reload] = rig.ran;
    expect(check?.spec).toEqual(['c', check?.options.env?.CONFETD_SRC, '/out/x']);
    expect(check?.options.env).toMatchObject({ CONFETD_DEST: '/out/x', CONFETD_REVISION: '9' });
    expect(check?.options.env?.CONFETD_SRC).toMatch(/^\/out\/\.x\.[0-9a-f]{16}$/);
    expect(check?.options.input).toBeUndefined();
    expect(reload).toMatchObject({
      spec: 'r /out/x',
      options: { env: { CONFETD_SRC: '/out/x', CONFETD_COUNT: '1' }, input: '/out/x\n' },
    });
  });

  test('reloads files whose paths fit in no variable, and lists them on standard input', async () => {
    const names = Array.from({ length: 40 }, (_, at) => `${at}${'-long'.repeat(800)}`);
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
    const run = commandRunner(new NodeClock());
    let output = '';
    rig.onRun = async (command, options) => {
      const result = await run(command, { ...options, timeoutMs: 30_000 });
      output += result.output;
      return result.exit.type === 'exited' ? result.exit.code : 1;
    };
    const reloadCmd = 'echo "$(printenv CONFETD_DEST || echo none) $CONFETD_COUNT $(sort -u | wc -l)"';
    await rig.start(...names.map((name) => resource(name, { srcPath: '/c/templates/x.hbs', reloadCmd })));
    expect(output).toBe('none 40 40\n');
  });
});

describe('shutting down', () => {
  test('starts no reconcile, ends checks, and leaves no stage', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
    rig.onRun = (_command, { signal }) =>
      new Promise((resolve) => {
        signal?.addEventListener('abort', () => resolve(1));
      });
    await rig.renderer.start();
    await rig.configure(resource('x', { checkCmd: 'check', reloadCmd: 'reload' }));
    rig.source.sendSnapshot();
    while (rig.ran.length < 1) await rig.clock.yield();
    await rig.renderer.shutdown();
    rig.source.put({ '/a': '2' });
    await rig.renderer.idle();
    expect(rig.files.paths('/out')).toEqual([]);
    expect(rig.commands).toEqual(['check']);
    expect(rig.clock.timers).toBe(0);
  });

  test('gives a running reload its time, then ends it, and it stays due', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
    rig.onRun = (_command, { signal }) =>
      new Promise((resolve) => {
        signal?.addEventListener('abort', () => resolve(1));
      });
    await rig.renderer.start();
    await rig.configure(resource('x', { reloadCmd: 'reload' }));
    rig.source.sendSnapshot();
    while (rig.ran.length < 1) await rig.clock.yield();
    let ended = false;
    const down = rig.renderer.shutdown(10_000).then(() => {
      ended = true;
    });
    rig.clock.advance(9_999);
    await rig.clock.yield();
    expect(ended).toBe(false);
    rig.clock.advance(1);
    await down;
    const again = new Rig({ source: rig.source, files: rig.files.reboot('all') });
    await again.start(resource('x', { reloadCmd: 'reload' }));
    expect(again.commands).toEqual(['reload']);
  });
});
