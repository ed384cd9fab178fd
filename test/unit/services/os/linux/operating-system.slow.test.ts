import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import {
  appendFileSync,
  closeSync,
  copyFileSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { NodeClock } from '../../../../../src/lib/node/clock.ts';
import { linuxOs } from '../../../../../src/services/os/linux/operating-system.ts';
import { eventually, waitForFile } from '../../../../support/daemon.ts';
import { NOT_REGULAR } from '../../../../support/messages.ts';

const host = linuxOs(new NodeClock());
const forever = new AbortController().signal;
let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'confetd-host-'));
});
afterEach(() => rmSync(directory, { recursive: true, force: true }));

test('a process is found with its name, parent and command line until it has exited', async () => {
  const program = join(directory, 'a ) b');
  copyFileSync('/bin/sleep', program);
  const child = spawn(program, ['1000']);
  await once(child, 'spawn');
  const pid = child.pid ?? 0;
  const found = await eventually(async () => {
    const entry = await host.processes.find(pid);
    if (entry?.program !== 'a ) b') throw new Error("the program hasn't started");
    return entry;
  });
  expect(found).toMatchObject({ pid, parent: process.pid });
  expect(await host.processes.all()).toContainEqual(found);
  // The kernel sets it a moment after the program has started.
  await expect.poll(() => host.processes.commandLine(pid)).toBe(`${program} 1000`);
  expect(await host.processes.namespacePids(pid)).toContain(pid);
  expect(await host.processes.handles(pid, 'SIGHUP')).toBe(false);
  expect(await host.processes.handles(process.pid, 'SIGCHLD')).toBe(true);
  expect(await host.processes.catches(pid, 'SIGHUP')).toBe(false);
  expect(await host.processes.catches(process.pid, 'SIGTERM')).toBe(true);
  // Node.js ignores it.
  expect(await host.processes.catches(process.pid, 'SIGPIPE')).toBe(false);
  // An older process had the same PID.
  const noSuchProcess = expect.objectContaining({ code: 'ESRCH' });
  expect(() => host.processes.signal({ ...found, started: found.started - 1 }, 'SIGKILL')).toThrow(
    noSuchProcess,
  );
  host.processes.signal(found, 'SIGKILL');
  await once(child, 'exit');
  expect(await host.processes.find(pid)).toBeUndefined();
  expect(() => host.processes.signal(found, 'SIGHUP')).toThrow(noSuchProcess);
});

test.each([
  ['127.0.0.1', '127.0.0.1'],
  ['::1', '::1'],
  ['::', '::'],
])('a socket that listens on %s is found with its process', async (address, expected) => {
  const server = createServer().listen(0, address);
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const found = (await host.sockets.listeners()).filter((entry) => entry.port === port);
  expect(found).toMatchObject([{ protocol: 'tcp', address: expected }]);
  expect(await host.sockets.openedBy(process.pid)).toContain(found[0]?.inode);
  await host.sockets.connect(address, port, forever);
  server.close();
  await once(server, 'close');
  expect((await host.sockets.listeners()).filter((entry) => entry.port === port)).toEqual([]);
  await expect(host.sockets.connect(address, port, forever)).rejects.toThrow('ECONNREFUSED');
});

test('a UDP socket is a listener as well', async () => {
  const socket = createSocket('udp4').bind(0, '127.0.0.1');
  await once(socket, 'listening');
  expect(await host.sockets.listeners()).toContainEqual(
    expect.objectContaining({ protocol: 'udp', address: '127.0.0.1', port: socket.address().port }),
  );
  socket.close();
});

test('a request to a Unix socket returns the whole response', async () => {
  const path = join(directory, 'socket');
  const server = createServer({ allowHalfOpen: true }, (client) => {
    let text = '';
    client.on('data', (chunk) => {
      text += String(chunk);
    });
    client.on('end', () => client.end(`you said ${text}`));
  }).listen(path);
  await once(server, 'listening');
  expect(await host.sockets.request(path, 'show info\n', forever)).toBe('you said show info\n');
  server.close();
  await expect(host.sockets.request(path, 'x', forever)).rejects.toThrow('ENOENT');
  await expect(host.sockets.request(path, 'x', AbortSignal.abort())).rejects.toThrow();
});

test("a file is read to its end even if its size doesn't show its length", async () => {
  expect((await host.files.read('/proc/sys/kernel/ostype'))?.text).toBe('Linux\n');
});

test('the tail of a file is what was appended, or all of it after a rotation', async () => {
  const path = join(directory, 'log');
  expect(await host.files.size(path)).toBe(0);
  expect(await host.files.tail(path, 0)).toBe('');
  writeFileSync(path, 'an old line\n');
  const end = await host.files.size(path);
  appendFileSync(path, 'new\n');
  expect(await host.files.tail(path, end)).toBe('new\n');
  writeFileSync(path, 'rotated\n');
  expect(await host.files.tail(path, end)).toBe('rotated\n');
  writeFileSync(path, 'x'.repeat(100_000));
  expect(await host.files.tail(path, 0)).toHaveLength(16_384);
});

test('a service without a log file has no lines in it', async () => {
  expect(await host.files.lines('', 0)).toEqual({ text: '', end: 0 });
});

describe('a file that the user of a service has replaced', () => {
  test('by a named pipe blocks nothing', async () => {
    const pipe = join(directory, 'pipe');
    execFileSync('mkfifo', [pipe]);
    await expect(host.files.read(pipe)).rejects.toThrow(NOT_REGULAR);
    expect(await host.files.tail(pipe, 0)).toBe('');
  });

  test('by a link to a log that others may not read is not shown', async () => {
    writeFileSync(join(directory, 'secret'), 'only for root\n');
    symlinkSync(join(directory, 'secret'), join(directory, 'log'));
    expect(await host.files.tail(join(directory, 'log'), 0)).toBe('');
  });

  test('by a long one is not read', async () => {
    const path = join(directory, 'pid');
    writeFileSync(path, '\n'.repeat(10_000));
    await expect(host.files.read(path)).rejects.toThrow('larger than 4096 bytes');
    expect((await host.files.read(path, 10_000))?.text).toHaveLength(10_000);
  });
});

test('the log of a process is where it writes its errors, but not a file that it may only read', async () => {
  const path = join(directory, 'log');
  writeFileSync(path, '');
  for (const [flags, expected] of [
    ['a', path],
    ['r', undefined],
  ] as const) {
    const file = openSync(path, flags);
    const child = spawn('sleep', ['60'], { cwd: directory, stdio: ['ignore', 'ignore', file] });
    closeSync(file);
    await once(child, 'spawn');
    expect(await host.processes.errorFile(child.pid ?? 0)).toBe(expected);
    expect(await host.processes.workingDirectory(child.pid ?? 0)).toBe(directory);
    child.kill();
  }
});

test('a process has a file open, also if it is named by a link', async () => {
  const path = join(directory, 'log');
  const link = join(directory, 'link');
  const file = openSync(path, 'w');
  symlinkSync(path, link);
  expect(await host.processes.hasOpen(process.pid, link)).toBe(true);
  closeSync(file);
  const forReading = openSync(path, 'r');
  expect(await host.processes.hasOpen(process.pid, link)).toBe(false);
  closeSync(forReading);
  expect(await host.processes.hasOpen(process.pid, join(directory, 'missing'))).toBe(false);
});

test("a program is found in PATH, and a missing one isn't", async () => {
  expect(await host.files.hasProgram('sh')).toBe(true);
  expect(await host.files.hasProgram('no-such-program')).toBe(false);
});

describe('a launched command', () => {
  const exited = (launched: Awaited<ReturnType<typeof host.launch>>) =>
    eventually(async () => {
      const status = await launched.poll();
      expect(status.exitCode).toBeDefined();
      return status;
    });

  test('reports its exit code and output', async () => {
    const launched = await host.launch('echo out; echo wrong >&2; exit 3');
    expect(await exited(launched)).toEqual({ exitCode: 3, output: 'out\nwrong\n' });
    await launched.close();
    const missing = await host.launch([join(directory, 'nothing')]);
    expect(await exited(missing)).toMatchObject({
      exitCode: 127,
      output: expect.stringContaining('not found'),
    });
    await missing.close();
  });

  test('may stay in the foreground, and write unlimited output', async () => {
    const words = [
      'sh',
      '-c',
      'yes | head -c 10000000; echo $$ > "$0"; exec sleep 1000',
      join(directory, 'pid'),
    ];
    const launched = await host.launch(words);
    const pid = Number(await waitForFile(join(directory, 'pid'), (text) => text !== ''));
    const status = await launched.poll();
    expect(status.exitCode).toBeUndefined();
    expect(status.output.length).toBeLessThanOrEqual(65_536);
    expect(await host.processes.find(pid)).toBeDefined();
    await launched.terminate();
    expect(await host.processes.find(pid)).toBeUndefined();
    await launched.close();
  });

  test('can open its output as a file', async () => {
    const launched = await host.launch('echo line > /dev/stdout');
    expect(await exited(launched)).toEqual({ exitCode: 0, output: 'line\n' });
    await launched.close();
  });
});

test.skipIf(spawnSync('unshare', ['--mount', 'true']).status !== 0)(
  'a file below the root directory of a process is the one that this process sees',
  async () => {
    writeFileSync(join(directory, 'file'), 'outside');
    const script = 'mount -t tmpfs none "$0" && printf inside > "$0/file" && echo && exec sleep 60';
    const child = spawn('unshare', ['--mount', 'sh', '-c', script, directory]);
    onTestFinished(() => void child.kill());
    await once(child.stdout, 'data');
    expect((await host.files.read(`/proc/${child.pid}/root${directory}/file`))?.text).toBe('inside');
  },
);

// As tini and MySQL do.
test.skipIf(spawnSync('python3', ['-V']).status !== 0)('a process in sigwait handles signals', async () => {
  const script = 'from signal import *; pthread_sigmask(SIG_BLOCK, [SIGHUP]); sigwait([SIGHUP])';
  const child = spawn('python3', ['-c', script]);
  onTestFinished(() => void child.kill());
  const pid = child.pid ?? 0;
  await expect
    .poll(() => readFileSync(`/proc/${pid}/wchan`, 'utf8'), { timeout: 30_000 })
    .toContain('sigtimedwait');
  expect(await host.processes.handles(pid, 'SIGHUP')).toBe(true);
});

test.skipIf(spawnSync('python3', ['-V']).status !== 0)(
  'a process that blocks signals only to start a child handles none',
  async () => {
    // posix_spawn doesn't return while the child waits for the other end of the pipe.
    const script = `from os import *; mkfifo('p'); posix_spawn('/bin/true', ['true'], {}, file_actions=[(POSIX_SPAWN_OPEN, 0, 'p', O_RDONLY, 0)])`;
    const { pid } = spawn('python3', ['-c', script], { cwd: directory, detached: true });
    if (pid === undefined) throw new Error('it must be running');
    onTestFinished(() => void process.kill(-pid, 'SIGKILL'));
    await expect
      .poll(() => readFileSync(`/proc/${pid}/status`, 'utf8'), { timeout: 30_000 })
      .toMatch(/^SigBlk:\s*f/m);
    expect(await host.processes.handles(pid, 'SIGHUP')).toBe(false);
  },
);
