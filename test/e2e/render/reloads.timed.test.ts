import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { Daemon, scratch, waitForFile, writeFiles } from '../../support/daemon.ts';
import { CONNECTIONS_CUT } from '../../support/messages.ts';
import { expectFasterThan } from '../../support/timing.ts';

/** Creates a resource whose reload logs its start, and then waits until the file `go` exists. */
function slowReload(): string {
  const directory = scratch();
  writeFiles(directory, {
    'templates/a.hbs': 'value {{#each (gets "/app/*") as |pair|}}{{pair.value}}{{/each}}\n',
    'reload.sh': `cd "${directory}"
echo "began $(cat a.out)" >> reloads
tries=0
while [ ! -e go ] && [ $tries -lt 3000 ]; do sleep 0.02; tries=$((tries + 1)); done
echo "done $(cat a.out)" >> reloads
`,
    'conf.d/a.toml': `[template]
src = "a.hbs"
dest = "${directory}/a.out"
keys = ["/app"]
reload_cmd = ["sh", "${directory}/reload.sh"]
`,
  });
  return directory;
}

const count = (text: string, line: string): number =>
  text.split('\n').filter((found) => found === line).length;

describe('reloads', () => {
  test('a reload that is interrupted by kill -9 is repeated after the restart', async () => {
    const directory = slowReload();
    const daemon = await Daemon.start({ cwd: directory, args: ['--confdir', directory] });
    const reloads = join(directory, 'reloads');
    await waitForFile(reloads, (text) => count(text, 'began value ') === 1);
    await daemon.kill();
    writeFiles(directory, { go: '' });
    await daemon.restart();
    // The file is up to date; only the reload is due.
    await waitForFile(reloads, (text) => count(text, 'began value ') === 2, {
      what: () => daemon.process.output,
    });
    expect(daemon.process.output).not.toContain('has been updated');
    await daemon.process.printed('"reloaded"');
    await daemon.stop();
    await daemon.restart();
    await daemon.confetctl('put', '--wait', '/app/value', '2');
    // Neither a graceful shutdown nor a start causes an extra reload.
    expect(count(readFileSync(reloads, 'utf8'), 'began value ')).toBe(2);
    expect(count(readFileSync(reloads, 'utf8'), 'done value 2')).toBe(1);
    await daemon.stop();
  });

  test('changes during a reload are coalesced into one more reload with the latest content', async () => {
    const directory = slowReload();
    const daemon = await Daemon.start({ cwd: directory, args: ['--confdir', directory] });
    const reloads = join(directory, 'reloads');
    await waitForFile(reloads, (text) => count(text, 'began value ') === 1);
    for (const value of ['1', '2', '3']) await daemon.confetctl('put', '/app/value', value);
    writeFiles(directory, { go: '' });
    await waitForFile(reloads, (text) => count(text, 'done value 3') === 1, {
      what: () => daemon.process.output,
    });
    expect(count(readFileSync(reloads, 'utf8'), 'began value 3')).toBe(1);
    await daemon.stop();
  });

  test('a failed reload is reported, and retried until it succeeds', async () => {
    const directory = scratch();
    writeFiles(directory, {
      'templates/a.hbs': 'x\n',
      'conf.d/a.toml': `[template]\nsrc = "a.hbs"\ndest = "${directory}/a.out"\nreload_cmd = "test -e ${directory}/ready || { echo not yet; exit 3; }"\n`,
    });
    const daemon = await Daemon.start({ cwd: directory, args: ['--confdir', directory] });
    await daemon.process.printed(/not yet/);
    expect(daemon.process.output).toContain('exit 3');
    const status = await daemon.confetctl('status', '--local', '-w', 'json');
    expect(status.stdout).toContain('exit 3');
    writeFiles(directory, { ready: '' });
    await daemon.process.printed('"reloaded"', 20_000);
    await daemon.stop();
  });

  test('SIGTERM waits up to --shutdown-timeout for a reload, and a second signal exits at once', async () => {
    const directory = slowReload();
    const args = ['--confdir', directory, '--shutdown-timeout', '1s'];
    const daemon = await Daemon.start({ cwd: directory, args });
    await waitForFile(join(directory, 'reloads'), (text) => text.includes('began'));
    const startMs = Date.now();
    expect((await daemon.stop()).code).toBe(0);
    expect(Date.now() - startMs).toBeGreaterThan(700);
    expect(readFileSync(join(directory, 'reloads'), 'utf8')).not.toContain('done');
    expectFasterThan(4_000, Date.now() - startMs);

    const other = slowReload();
    const otherDaemon = await Daemon.start({
      cwd: other,
      args: ['--confdir', other, '--shutdown-timeout', '1h'],
    });
    await waitForFile(join(other, 'reloads'), (text) => text.includes('began'));
    // The kernel may merge two identical signals, so send two different ones.
    otherDaemon.process.signal('SIGTERM');
    const exit = await otherDaemon.process.end('SIGINT');
    expect(exit.code ?? exit.signal).not.toBe(0);
    expect(readFileSync(join(other, 'reloads'), 'utf8')).not.toContain('done');
    // Let the orphaned reload commands finish.
    for (const place of [directory, other]) writeFiles(place, { go: '' });
    await waitForFile(join(other, 'reloads'), (text) => text.includes('done'));
  });

  test('an idle daemon exits promptly with 0 on SIGTERM and SIGINT', async () => {
    const daemon = await Daemon.start({ args: ['--no-render', '--shutdown-timeout', '1h'] });
    for (const signal of ['SIGTERM', 'SIGINT'] as const) {
      const startMs = Date.now();
      expect(await daemon.process.end(signal)).toEqual({ code: 0, signal: null });
      expect(daemon.process.output).not.toContain(CONNECTIONS_CUT);
      expectFasterThan(2_000, Date.now() - startMs);
      await daemon.restart();
    }
    await daemon.stop();
  });
});
