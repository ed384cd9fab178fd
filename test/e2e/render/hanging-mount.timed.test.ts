import { spawnSync } from 'node:child_process';
import {
  chownSync,
  existsSync,
  lchownSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
} from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { type Child, killChildren, type Result } from '../../support/child.ts';
import { eventually, scratch, waitForFile, writeFiles } from '../../support/daemon.ts';
import { CAN_ISOLATE, IsolatedHost } from '../../support/isolated-host.ts';
import { missing } from '../../support/peers.ts';
import { CONFETCTL, CONFETD } from '../../support/programs.ts';
import { expectFasterThan } from '../../support/timing.ts';

// The mount is a FUSE file system in a private namespace. It hangs like a dead NFS mount while its server is stopped.

const NOBODY = 65534;
/** Less than the time after which a call counts as hanging, so whatever is this fast hasn't waited for one. */
const PROMPT_MS = 3_000;
const canMount =
  (CAN_ISOLATE && existsSync('/dev/fuse') && spawnSync('bindfs', ['--version']).status === 0) ||
  missing('a mount that hangs needs root, /dev/fuse and bindfs');

let top: string;
let host: IsolatedHost;
let server: Child;
const at = (path: string): string => join(top, path);
const contains = (path: string, text: string) => waitForFile(at(path), (found) => found === text);
const confetctl = (...args: string[]): Promise<Result> => host.run(0, ...CONFETCTL, ...args);

/** Mounts the directory `export` at `mnt`. */
async function mount(): Promise<Child> {
  const options = ['-f', '-o', 'attr_timeout=0,entry_timeout=0,subtype=bindfs'];
  const bindfs = host.spawn(0, ['bindfs', ...options, at('export'), at('mnt')]);
  await eventually(() => host.sh(`mountpoint -q ${at('mnt')}`), { what: () => bindfs.output });
  return bindfs;
}

/** Declares the file `dest`, which has the value of the key `/NAME`. */
function declare(name: string, dest: string, settings = ''): void {
  writeFiles(top, { [`templates/${name}.tmpl`]: `{{getv "/${name}" "none"}}` });
  writeFiles(top, {
    [`conf.d/${name}.toml`]: `[template]\nsrc = "${name}.tmpl"\ndest = "${at(dest)}"\n${settings}`,
  });
}

function startDaemon(...flags: string[]): Child {
  return host.spawn(0, [...CONFETD, '--confdir', top, '--data-dir', at('data'), ...flags]);
}

async function put(key: string, value: string): Promise<void> {
  await eventually(async () => expect(await confetctl('put', key, value)).toMatchObject({ code: 0 }));
}

async function promptly<T>(task: () => Promise<T>): Promise<T> {
  const startMs = performance.now();
  const result = await task();
  expectFasterThan(PROMPT_MS, performance.now() - startMs);
  return result;
}

async function expectStatus(dest: string, status: object): Promise<void> {
  await eventually(async () => {
    const { resources } = JSON.parse((await confetctl('status', '--local', '-w', 'json')).stdout);
    expect(resources.find((file: { dest: string }) => file.dest === at(dest))).toMatchObject(status);
  });
}

function expectHanging(dest: string): Promise<void> {
  const message = expect.stringContaining(`the fuse.bindfs mount at ${at('mnt')} doesn't respond: check`);
  return expectStatus(dest, { state: 'failed', reason: { code: 'WriteFailed', message } });
}

function helpersOf({ pid }: Child): string[] {
  return (
    spawnSync('pgrep', ['-P', `${pid}`, '-f', 'mount-helper'], { encoding: 'utf8' }).stdout.match(/\d+/g) ??
    []
  );
}

function countThreadsWaitingForMount({ pid }: Child): number {
  return readdirSync(`/proc/${pid}/task`).filter((thread) =>
    /request_wait_answer|fuse/.test(readFileSync(`/proc/${pid}/task/${thread}/wchan`, 'utf8')),
  ).length;
}

/** A zombie has no command line. */
async function expectEnded(pids: readonly string[]): Promise<void> {
  const isRunning = (pid: string) =>
    existsSync(`/proc/${pid}`) && readFileSync(`/proc/${pid}/cmdline`).length > 0;
  await eventually(() => expect(pids.filter(isRunning)).toEqual([]));
}

describe.skipIf(!canMount)('a destination on a remote mount', () => {
  beforeEach(async () => {
    top = scratch();
    for (const name of ['export', 'mnt']) mkdirSync(at(name));
    host = await IsolatedHost.start();
    server = await mount();
    declare('local', 'local.conf');
  });
  // The mount ends with the last process in its namespace.
  afterEach(killChildren);

  test('that hangs delays no other file, is reported, and catches up', async () => {
    symlinkSync('mnt', at('link'));
    declare('remote', 'mnt/remote.conf', 'reload_cmd = "true"');
    declare('linked', 'link/linked.conf');
    startDaemon();
    await put('/remote', '1');
    await contains('export/remote.conf', '1');
    await expectStatus('mnt/remote.conf', { state: 'up_to_date' });

    server.signal('SIGSTOP');
    // The status looks for edits of all files, and so is the first to touch the mount.
    expect((await promptly(() => confetctl('status', '--local'))).stdout).toContain('local.conf');
    await put('/remote', '2');
    await promptly(() => put('/local', '1').then(() => contains('local.conf', '1')));
    await put('/linked', '2');
    await expectHanging('mnt/remote.conf');
    await expectHanging('link/linked.conf');
    expect(await promptly(() => confetctl('status', '--local'))).toMatchObject({ code: 1 });
    expect(await promptly(() => confetctl('put', '--wait', '/local', '2'))).toMatchObject({ code: 0 });
    declare('added', 'added.conf');
    await promptly(() => contains('added.conf', 'none'));

    server.signal('SIGCONT');
    await contains('export/remote.conf', '2');
    await contains('export/linked.conf', '2');
    await expectStatus('mnt/remote.conf', { state: 'up_to_date' });
    expect(readdirSync(at('export'))).toEqual(['linked.conf', 'remote.conf']);
  });

  test('that hangs prevents neither a start nor a stop, and leaves no process behind', async () => {
    declare('remote', 'mnt/remote.conf');
    server.signal('SIGSTOP');
    const daemon = startDaemon();
    const command = (...args: string[]) => host.run(0, ...CONFETD, ...args, '--confdir', top);
    const validated = command('validate', '--check-dest');
    await contains('local.conf', 'none');
    await expectHanging('mnt/remote.conf');
    const helpers = helpersOf(daemon);
    expect(helpers).toHaveLength(1);
    expect(await promptly(() => daemon.end('SIGTERM'))).toEqual({ code: 0, signal: null });
    await expectEnded(helpers);
    const { code, stdout, stderr } = await validated;
    expect([code, stdout + stderr]).toEqual([1, expect.stringContaining("doesn't respond")]);
  });

  test('that hangs is written again after the mount has been replaced', async () => {
    declare('remote', 'mnt/remote.conf');
    const daemon = startDaemon();
    await contains('export/remote.conf', 'none');
    // A process can't be killed while it waits for a request that the server has already taken, such as the last sync.
    await expectStatus('mnt/remote.conf', { state: 'up_to_date' });
    server.signal('SIGSTOP');
    await put('/remote', '1');
    await expectHanging('mnt/remote.conf');
    const stuck = helpersOf(daemon);
    await host.sh(`umount --lazy --no-canonicalize ${at('mnt')}`);
    await mount();
    await put('/remote', '2');
    await contains('export/remote.conf', '2');
    await expectEnded(stuck);
  });

  test('that hangs and has watched files blocks neither the renderer nor the threads of the store', async () => {
    // As many as the pool reserves threads for the store.
    const names = ['a.json', 'b.json', 'c.json', 'd.json'];
    writeFiles(at('export'), Object.fromEntries(names.map((name) => [name, '{}'])));
    const files = names.flatMap((name) => ['--file', at(`mnt/${name}`)]);
    const daemon = startDaemon('--backend', 'file', ...files, '--backend', 'embedded');
    await put('/local', '1');
    await contains('local.conf', '1');

    server.signal('SIGSTOP');
    await eventually(() => expect(countThreadsWaitingForMount(daemon)).toBeGreaterThan(0));
    expect(await confetctl('put', '--wait', '/local', '2')).toMatchObject({ code: 0 });
    expect(countThreadsWaitingForMount(daemon)).toBe(1);

    server.signal('SIGCONT');
  });

  test('is checked and protected like a local one', async () => {
    writeFiles(top, { 'export/app/checked.conf': 'old', secret: 'secret' });
    chownSync(at('export/app'), NOBODY, NOBODY);
    symlinkSync(at('secret'), at('export/app/planted.conf'));
    lchownSync(at('export/app/planted.conf'), NOBODY, NOBODY);
    declare('planted', 'mnt/app/planted.conf');
    declare('checked', 'mnt/app/checked.conf', `mode = "0640"\ncheck_cmd = "echo {{.src}} >${at('src')}"`);
    declare('nested', 'mnt/new/nested.conf', 'create_dest_dirs = true');
    const { code, stderr } = await host.run(
      0,
      ...[...CONFETD, '--onetime', '--backend', 'env', '--confdir', top],
    );
    expect([code, stderr]).toEqual([1, expect.stringContaining("planted.conf isn't followed")]);
    expect(readFileSync(at('secret'), 'utf8')).toBe('secret');
    await contains('export/new/nested.conf', 'none');
    await contains('export/app/checked.conf', 'none');
    expect(statSync(at('export/app/checked.conf')).mode & 0o777).toBe(0o640);
    const copy = readFileSync(at('src'), 'utf8').trim();
    expect([copy, existsSync(copy)]).toEqual([expect.stringContaining('confetd-check-'), false]);
  });
});
