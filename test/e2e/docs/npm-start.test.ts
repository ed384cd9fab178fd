import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { describe, expect, test } from 'vitest';
import { type Child, run } from '../../support/child.ts';
import { claimPort, eventually, scratch, withArguments, writeFiles } from '../../support/daemon.ts';
import { NPM_CONFETCTL, NPM_CONFETD, NPM_PATH } from '../../support/programs.ts';
import { ANY, reasonPattern } from '../../support/reasons.ts';
import { hasTerminals, onTerminal, pidOf, remaining } from '../../support/terminal.ts';

const ROOT = resolve(import.meta.dirname, '../../..');
const COLUMNS = 80;
const ROWS = 24;

/** Runs `npm start` in a temporary directory. It skips the build, which would disturb other tests. */
async function start(): Promise<{ screen: Child; port: number; directory: string }> {
  const directory = scratch();
  const { scripts } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  const script = scripts.start
    .replace('npm run --silent build', 'true')
    .replace('bin/confetd.cjs', join(ROOT, 'bin/confetd.cjs'));
  expect(script).toMatch(/^true && exec node \//);
  writeFiles(directory, { 'package.json': JSON.stringify({ name: 'x', scripts: { start: script } }) });
  const port = await claimPort();
  const client = `http://127.0.0.1:${port}`;
  const peer = `http://127.0.0.1:${await claimPort()}`;
  const flags = `--listen-client-urls ${client} --advertise-client-urls ${client} --listen-peer-urls ${peer}`;
  const line = `PATH='${NPM_PATH}' exec npm start --silent -- ${flags}`;
  return { screen: onTerminal(line, { columns: COLUMNS, rows: ROWS, cwd: directory }), port, directory };
}

const HINT = '\nNow type in another terminal, in this directory:\n  npx confetctl ';

async function isServed(port: number): Promise<boolean> {
  return await fetch(`http://127.0.0.1:${port}/health`).then(
    () => true,
    () => false,
  );
}

const waitUntilDown = (port: number) => eventually(async () => expect(await isServed(port)).toBe(false));

describe.skipIf(!hasTerminals)('npm start on an 80 × 24 terminal', () => {
  test('lists each new file and suggests a command; running that command shows the diff', async () => {
    const { screen, port, directory } = await start();
    await screen.printed('/services/web/a 127.0.0.1:8001', 30_000);
    const shown = remaining(screen.stdout).replace(/^PID.*\n/, '');
    for (const file of ['out/nginx.conf', 'out/haproxy.cfg']) {
      const lines = readFileSync(join(directory, file), 'utf8').split('\n').length - 1;
      expect(shown).toContain(`\n${file}  created  ${lines} lines`);
    }
    expect(shown).not.toMatch(/@@|\/dev\/null/);
    const rows = shown
      .split('\n')
      .reduce((sum, line) => sum + Math.max(1, Math.ceil(line.length / COLUMNS)), 0);
    expect(rows).toBeLessThan(ROWS);
    const [before, hint = ''] = shown.split(HINT);
    expect(before).toContain('out/haproxy.cfg');
    expect(before).toMatch(new RegExp(`\\n  http://127.0.0.1:${port}/ui#token=[0-9a-f]{32}\\n$`));
    expect(hint).toBe(`--endpoints 127.0.0.1:${port} put --wait /services/web/a 127.0.0.1:8001\n`);

    const result = await run(...withArguments(NPM_CONFETCTL, hint.trim().split(' ')));
    // Neither service runs, which the command says for each file.
    const notRunning = reasonPattern({ code: 'NotRunning', service: ANY, detail: '', isExpected: true });
    expect([result.code, result.stderr.match(new RegExp(notRunning, 'g'))?.length]).toEqual([0, 2]);
    expect(shown + result.stderr).not.toMatch(/warning|PID file/);
    await screen.printed(/\+.*server a 127\.0\.0\.1:8001 check/);
    const after = remaining(screen.stdout).slice(remaining(screen.stdout).indexOf(hint) + hint.length);
    expect(after).toMatch(/^out\/nginx\.conf {2}written {2}rev 2 .*\n {2}\/services\/web\/a\n {2}@@/m);
    expect(after).not.toMatch(/^ *(---|\+\+\+) /m);

    // Ctrl+C signals both npm and confetd, and npm forwards the signal.
    process.kill(-(await pidOf(screen)), 'SIGINT');
    await screen.exited;
    await waitUntilDown(port);
  });

  test.each([
    ['closing the terminal', async (screen: Child) => screen.signal('SIGKILL')],
    ['ending npm', async (screen: Child) => process.kill(await pidOf(screen), 'SIGTERM')],
  ])('%s stops the daemon', async (_, end) => {
    const { screen, port } = await start();
    await screen.printed('/services/web/a 127.0.0.1:8001', 30_000);
    expect(await isServed(port)).toBe(true);
    await end(screen);
    await screen.exited;
    await waitUntilDown(port);
  });
});

describe.skipIf(!hasTerminals)('a daemon whose terminal is closed', () => {
  test('shuts down gracefully, although it can no longer write output', async () => {
    const directory = scratch();
    const [client, peer] = [await claimPort(), await claimPort()].map((port) => `http://127.0.0.1:${port}`);
    const flags = `--demo --listen-client-urls ${client} --advertise-client-urls ${client} --listen-peer-urls ${peer}`;
    // The inner shell survives to record the exit code. The outer one is the session leader, whose exit sends SIGHUP.
    const line = `sh -c 'trap : HUP; ${NPM_CONFETD.join(' ')} ${flags}; echo $? > code'; true`;
    const screen = onTerminal(line, { cwd: directory });
    await screen.printed('/services/web/a 127.0.0.1:8001', 30_000);
    screen.signal('SIGKILL');
    await eventually(() => expect(readFileSync(join(directory, 'code'), 'utf8')).toBe('0\n'));
  });
});
