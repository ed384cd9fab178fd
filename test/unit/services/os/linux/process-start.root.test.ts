import { type SpawnOptions, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, chownSync, copyFileSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { readProcessStart } from '../../../../../src/services/os/linux/process-start.ts';

const NOBODY = { uid: 65_534, gid: 65_534 };
const CAP_SYS_PTRACE = 19n;

/** Root in a container lacks the capability to read the environment of other accounts' processes. */
function canInspectOtherAccounts(): boolean {
  const [, effective = '0'] = /^CapEff:\s*(\w+)$/m.exec(readFileSync('/proc/self/status', 'utf8')) ?? [];
  return process.getuid?.() === 0 && ((BigInt(`0x${effective}`) >> CAP_SYS_PTRACE) & 1n) === 1n;
}

/** Starts a program that copies its input, as cat does. */
async function startOf([program = '', ...args]: readonly string[], options: SpawnOptions = {}) {
  const child = spawn(program, args, { ...options, stdio: 'pipe' });
  onTestFinished(() => void child.kill('SIGKILL'));
  child.stdin.write('\n');
  await once(child.stdout, 'data');
  return readProcessStart(child.pid ?? 0);
}

test('reads the variables, the arguments and the directory of a process', async () => {
  expect(await startOf(['/bin/cat', '-u'], { env: { A: 'b' }, cwd: '/usr' })).toMatchObject({
    uid: process.getuid?.(),
    hasChangedUser: false,
    environment: expect.arrayContaining(['A=b']),
    commandLine: '/bin/cat -u',
    directory: '/usr',
  });
});

test('takes nothing from a process that becomes root while it is examined', () => {
  const startIfUidBecomes = (laterUid: number) => {
    let uid = 99;
    return readProcessStart(process.pid, (name) => {
      if (name === 'environ') uid = laterUid;
      return readFileSync(`/proc/self/${name}`, 'utf8').replace(/^Uid:.*/m, `Uid:\t${uid}`);
    });
  };
  expect(startIfUidBecomes(99)).toMatchObject({ uid: 99 });
  expect(startIfUidBecomes(0)).toBeUndefined();
});

describe.runIf(canInspectOtherAccounts())('processes of other accounts', () => {
  test('tells one that was started by its user from one that has dropped its privileges', async () => {
    expect(await startOf(['/bin/cat'], NOBODY)).toMatchObject({ ...NOBODY, hasChangedUser: false });
    const script = 'process.setuid(65534); process.stdin.pipe(process.stdout)';
    expect(await startOf([process.execPath, '-e', script])).toMatchObject({
      uid: 65_534,
      hasChangedUser: true,
    });
  });

  test('takes nothing from a set-user-ID program', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'process-start-'));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    chmodSync(directory, 0o755);
    const program = join(directory, 'cat');
    copyFileSync('/bin/cat', program);
    // It makes root run as nobody, so that nobody else gains anything from it.
    chownSync(program, NOBODY.uid, NOBODY.gid);
    chmodSync(program, 0o4500);
    expect(await startOf([program])).toBeUndefined();
  });
});
