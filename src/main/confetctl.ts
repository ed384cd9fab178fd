// Entry point of confetctl, which can also be run as etcdctl: connects the commands in cli/ to this process.

import { createReadStream } from 'node:fs';
import { basename } from 'node:path';
import { isatty } from 'node:tty';
import { type CliDeps, type CommandExit, type Output, runConfetctl } from '../cli/index.ts';
import { protectCredentials } from '../lib/credentials/index.ts';
import { systemCode } from '../lib/index.ts';
import { accountName, importInitProcess } from '../lib/linux/index.ts';
import { nodeDns } from '../lib/net/index.ts';
import { NodeClock, NodeRandom } from '../lib/node/index.ts';
import { importLinuxOs } from '../services/index.ts';
import { interruptible } from './adapters/interruptible.ts';
import { statusStream } from './adapters/status-stream.ts';
import { dropForeignVariables } from './own-environment.ts';

/** How etcdctl says why a program can't be run. */
const GO_ERRORS: Readonly<Record<string, string>> = {
  ENOENT: 'no such file or directory',
  EACCES: 'permission denied',
};

const clock = new NodeClock();
let closedOutputAction: 'end' | 'fail' | undefined;

const deps: CliDeps = {
  program: basename(process.argv[1] ?? '') === 'etcdctl' ? 'etcdctl' : 'confetctl',
  clock,
  random: new NodeRandom(),
  dns: nodeDns,
  env: process.env,
  account: () => accountName(process.getuid?.() ?? 0),
  // Opened on first read, so that a command that needs no input doesn't touch the terminal.
  stdin: { [Symbol.asyncIterator]: () => process.stdin[Symbol.asyncIterator]() },
  promptSecret: isatty(0) ? promptForPassword : undefined,
  stdout: (output) => write(process.stdout, output),
  stderr: (text) => write(process.stderr, text),
  onClosedOutput(action) {
    closedOutputAction = action;
  },
  isTerminal: process.stdout.isTTY === true,
  status: statusStream(process.stderr),
  readFile: async (path) => (await import('../lib/fs/index.ts')).readSmallFile(path),
  streamFile: (path) => createReadStream(path),
  listKeyFiles: async (path) => (await import('./adapters/key-files.ts')).listKeyFiles(path),
  localSockets: async () => (await import('../lib/local-socket/index.ts')).findLocalSockets(process.env),
  isListening: async (address, timeout) => {
    const { connectionError } = await import('../lib/local-socket/index.ts');
    return (await connectionError({ ...address, timeout })) === undefined;
  },
  foreignPortOwner: async (port) =>
    (await import('../lib/local-socket/index.ts')).foreignPortOwner(port, process.env),
  snapshots: async () => (await import('./adapters/snapshot-files.ts')).snapshotFiles,
  readTemplates: async (confdir) => (await import('../render/confdir/index.ts')).readTemplateFiles(confdir),
  configDigest: async (confdir, ...others) =>
    (await import('../render/confdir/index.ts')).requireConfigDigest(confdir, clock, ...others),
  operatingSystem: async () => (await importLinuxOs()).linuxOs(clock),
  services: async () => (await import('./adapters/service-deps.ts')).loadServiceDeps(),
  execute,
  protectCredentials,
  interruptSignal,
  interruptible: interruptible(clock),
};

// With `confetctl get … | head -1` the reader closes the pipe early, which is not an error. See `onClosedOutput`.
process.stdout.on('error', (error) => {
  if (systemCode(error) !== 'EPIPE' || closedOutputAction === 'fail') {
    process.stderr.write(`Error: can't write to standard output: ${error.message}\n`);
    process.exit(1);
  }
  if (closedOutputAction === 'end') process.exit(0);
});
// A message that can't be shown must not stop a command halfway.
process.stderr.on('error', () => {});

export async function main(argv = process.argv.slice(2)): Promise<void> {
  dropForeignVariables();
  if (process.pid === 1) (await importInitProcess()).actAsInit();
  const exitCode = await runConfetctl(argv, deps);
  // Exit explicitly: a terminal that was read from would keep the event loop alive.
  process.stdout.write('', () => process.exit(exitCode));
}

async function promptForPassword(question: string): Promise<string> {
  const { promptSecret } = await import('./adapters/password-prompt.ts');
  return await promptSecret(question);
}

function write(stream: NodeJS.WriteStream, output: Output): Promise<void> {
  return new Promise((resolve) => {
    stream.write(output, () => resolve());
  });
}

async function execute(
  command: readonly string[],
  env: Readonly<Record<string, string>>,
  stdin?: 'inherit' | 'ignore',
): Promise<CommandExit> {
  const exit = await (await import('../lib/subprocess/index.ts')).runInForeground(command, env, stdin);
  if (exit.failure === undefined) return exit;
  const reason = GO_ERRORS[exit.code];
  return { failure: reason === undefined ? exit.failure : `fork/exec ${command[0]}: ${reason}` };
}

function interruptSignal(): AbortSignal {
  const abort = new AbortController();
  const stop = (): void => abort.abort();
  process.once('SIGINT', stop).once('SIGTERM', stop);
  return abort.signal;
}
