// Entry point of confetd: parses the command line, and runs the daemon or one of the commands that run once.

import { isatty } from 'node:tty';
import { packageVersion } from '../cli/index.ts';
import { type Config, importConfig, importSettings } from '../config/index.ts';
import { protectCredentials } from '../lib/credentials/index.ts';
import { codeOf, givenEnvironment, messageOf, snapshotEnvironment, startThreadPool } from '../lib/index.ts';
import { importInitProcess, raise } from '../lib/linux/index.ts';
import { logToStderr, writeStdout } from '../lib/log/index.ts';
import { dropForeignVariables } from './own-environment.ts';
import { SUBCOMMANDS } from './subcommands.ts';

/** How long the process may continue after the daemon has closed everything. */
const EXIT_TIMEOUT_MS = 5_000;

/** Even `process.exit()` waits for I/O on an unresponsive disk, such as a network share. Only SIGKILL interrupts it. */
function scheduleForcedExit(): void {
  setTimeout(() => raise('SIGKILL'), EXIT_TIMEOUT_MS).unref();
}

/**
 * Handles signals while the daemon's modules are loaded; their default action would kill the process. There is nothing to
 * close or to reload yet. Returns a function that removes the listeners, and hands a SIGUSR1 over to those of the daemon:
 * only the daemon can tell whether that signal stops its supervised command.
 */
function handleEarlySignals(): () => void {
  const onTerminal = [0, 1, 2].some((descriptor) => isatty(descriptor));
  const exit = () => process.exit(0);
  const onHangUp = () => onTerminal && exit();
  let isDeferred = false;
  const defer = () => {
    isDeferred = true;
  };
  const listeners = Object.entries({
    SIGTERM: exit,
    SIGINT: exit,
    SIGQUIT: exit,
    SIGHUP: onHangUp,
    SIGUSR1: defer,
  });
  for (const [signal, listener] of listeners) process.on(signal, listener);
  return () => {
    for (const [signal, listener] of listeners) process.off(signal, listener);
    if (isDeferred) process.emit('SIGUSR1', 'SIGUSR1');
  };
}

/** Sets the exit code: 0 on success, otherwise see {@link exitCodeForError}. */
export async function main(): Promise<void> {
  if (process.argv[2] === 'ctl') return await (await import('./confetctl.ts')).main(process.argv.slice(3));
  dropForeignVariables();
  snapshotEnvironment();
  startThreadPool();
  if (process.pid === 1) (await importInitProcess()).actAsInit();
  process.exitCode = await run();
}

async function run(): Promise<number> {
  const argv = process.argv.slice(2);
  const [first = '', ...rest] = argv;
  // The scripts of `completion` run this hidden command.
  if (first === '__complete') {
    writeStdout(await (await import('./complete.ts')).completeConfetd(rest));
    return 0;
  }
  const subcommand = Object.hasOwn(SUBCOMMANDS, first) ? await SUBCOMMANDS[first]?.load() : undefined;
  if (subcommand !== undefined) return await subcommand.run(rest, givenEnvironment());
  // Loaded late, because `confetd ctl` doesn't need the daemon's flags.
  const { readConfig } = await importConfig();
  let config: Config | undefined;
  try {
    config = readConfig(argv, givenEnvironment());
  } catch (error) {
    // A setting that is well-formed but rejected is not a usage error: exit code 1, as in confd.
    const isRejected = codeOf(error) === 'config';
    const advice = argv.some((word) => /^--template(?:=|$)/.test(word))
      ? '--template is a flag of confetd render, as in: confetd render env --template IN:OUT -- COMMAND\n'
      : ((await import('./help.ts')).referToConfetctl(first) ?? 'Try confetd --help.\n');
    logToStderr(`confetd: ${messageOf(error)}\n${advice}`, 'error');
    return isRejected ? 1 : 2;
  }
  if (config === undefined) {
    writeStdout((await import('./help.ts')).daemonHelp(argv));
    return 0;
  }
  if (config.flags.version) {
    // Scripts that install or test etcd look for the second line.
    writeStdout(
      `confetd ${packageVersion()} (node ${process.version})\netcd Version: ${config.flags['reported-version']}\n`,
    );
    return 0;
  }
  try {
    // Loaded late, so that --help and --version don't wait for these modules.
    const { flags } = config;
    protectCredentials(config.credentials, flags['pass-env']);
    const { PREVIEW_ALIASES } = await importSettings();
    if (PREVIEW_ALIASES.some((name) => flags[name]))
      return await (await import('./commands/aliases.ts')).runAlias(config, givenEnvironment());
    if (flags.onetime) {
      // Nothing is left to do by then, but Node.js would still free its memory piece by piece. One more iteration of
      // the event loop delivers a signal that has arrived during the last step.
      process.once('beforeExit', () => setImmediate(() => process.exit()));
      return await (await import('./commands/onetime.ts')).onetime(config);
    }
    const removeEarlyListeners = handleEarlySignals();
    const { daemon } = await import('./daemon/daemon.ts');
    return await daemon(config, removeEarlyListeners).finally(scheduleForcedExit);
  } catch (error) {
    logToStderr(`confetd: ${messageOf(error)}\n`, 'error');
    return exitCodeForError(error);
  }
}

/**
 * The exit code after a startup failure or a fatal error of the member. 2: usage error. 78 (EX_CONFIG): the data
 * directory needs an operator, and a restart would only repeat the error, so packaging/confetd.service doesn't restart.
 * 1: any other error, which may be temporary.
 */
function exitCodeForError(error: unknown): number {
  const code = codeOf(error);
  if (code === 'usage') return 2;
  return code === 'data_dir' || code === 'wal_corrupt' ? 78 : 1;
}
