import { execFileSync, spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

const INIT = resolve(import.meta.dirname, '../../../../../packaging/confetd-init');

function namespaces(): boolean {
  try {
    execFileSync('unshare', ['--pid', '--fork', '--mount-proc', 'true'], { stdio: 'ignore' });
    return true;
  } catch {
    return false;
  }
}

let directory: string;
beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), 'confetd-init-'));
});
afterAll(() => rmSync(directory, { recursive: true, force: true }));

/** Stands in for confetd: leaves orphans behind, and records whether they were reaped and which signals it gets. */
const PROGRAM = `#!/usr/bin/env node
import { execSync } from 'node:child_process';
import { appendFileSync, existsSync } from 'node:fs';
const say = (text) => appendFileSync(process.env.SAID, text + '\\n');
if (process.argv[2] === 'code') process.exit(7);
process.on('SIGUSR2', () => say('usr2'));
process.on('SIGTERM', () => { say('term'); process.exit(3); });
// Each shell leaves a child behind, whose directory in /proc stays until the first process has waited for it.
const orphans = [1, 2, 3].map(() => execSync('sleep 0.05 >/dev/null 2>&1 & echo $!').toString().trim());
const looking = setInterval(() => {
  if (orphans.some((id) => existsSync('/proc/' + id))) return;
  clearInterval(looking);
  say('pid ' + (process.pid !== 1) + ' zombies 0');
}, 10);
setInterval(() => {}, 1000);
`;

describe.skipIf(!namespaces())('confetd-init as a container’s first process', () => {
  async function start(...args: readonly string[]) {
    const program = join(directory, 'program.mjs');
    const output = join(directory, `said-${args.join('')}`);
    writeFileSync(program, PROGRAM, { mode: 0o755 });
    writeFileSync(output, '');
    const unshare = ['--pid', '--fork', '--mount-proc', '--kill-child', 'sh', INIT, ...args];
    const child = spawn('unshare', unshare, {
      env: { ...process.env, CONFETD_PROGRAM: program, SAID: output },
      stdio: 'ignore',
    });
    const exited = new Promise<number | null>((done) => {
      child.once('exit', (code) => done(code));
    });
    return { child, exited, output: () => readFileSync(output, 'utf8') };
  }

  async function until(condition: () => boolean): Promise<void> {
    const end = Date.now() + 10_000;
    while (!condition() && Date.now() < end) await new Promise((wake) => setTimeout(wake, 10));
    expect(condition()).toBe(true);
  }

  it('reaps orphans, forwards signals, and exits with the daemon’s code', async () => {
    const { child, exited, output } = await start();
    await until(() => output().includes('zombies'));
    expect(output()).toBe('pid true zombies 0\n');
    // The first process of the namespace is the shell: unshare's only child.
    const init = readFileSync(`/proc/${child.pid}/task/${child.pid}/children`, 'utf8').trim();
    process.kill(Number(init), 'SIGUSR2');
    await until(() => output().includes('usr2'));
    process.kill(Number(init), 'SIGTERM');
    expect(await exited).toBe(3);
    expect(output()).toContain('term\n');
  });

  it('passes on the daemon’s arguments and exit code', async () => {
    expect(await (await start('code')).exited).toBe(7);
  });
});
