import { isatty } from 'node:tty';
import pc from 'picocolors';
import { DaemonProgress } from '../../cli/index.ts';
import {
  type Config,
  type DaemonFlags,
  logSource,
  sourceSpec,
  usesBackend,
  withSrvNodes,
} from '../../config/index.ts';
import { messageOf, snapshotEnvironment } from '../../lib/index.ts';
import { type Clock, type Log, type LogLevel, silentLog, sleep } from '../../lib/io/index.ts';
import type { SdNotify } from '../../lib/linux/index.ts';
import {
  logConsoleErrors,
  logDestination,
  pinoLog,
  queueTerminalOutput,
  terminalLog,
  textLog,
  writeStderr,
} from '../../lib/log/index.ts';
import { NodeClock } from '../../lib/node/index.ts';
import { usesColor } from '../../lib/text/index.ts';
import { Lifecycle } from './lifecycle.ts';
import { untrustedDirectoryWarnings } from './privilege-warnings.ts';
import { connectToSystemd, withStateDirectory } from './systemd.ts';
import { UnitReporter } from './unit-reporter.ts';

const SRV_RETRY_MS = 2_000;

/** The configuration and the services that all components of the daemon share. */
export interface DaemonContext {
  readonly config: Config;
  /** Short for `config.flags`. */
  readonly flags: DaemonFlags;
  readonly clock: Clock;
  readonly log: Log;
  readonly rendererLogLevel: LogLevel;
  /** Whether standard output and standard error are a terminal, on which rendered files and their diffs are shown. */
  readonly isInteractive: boolean;
  /** The standard streams that were a terminal at startup. `isatty` returns false for them once it is closed. */
  readonly terminalFds: readonly number[];
  readonly progress: DaemonProgress;
  readonly systemd: SdNotify;
  readonly unit: UnitReporter;
  readonly lifecycle: Lifecycle;
}

/** Opens the log, completes the configuration, and installs the signal listeners. */
export async function createContext(given: Config): Promise<DaemonContext> {
  queueTerminalOutput();
  const config = withStateDirectory(given, process.env);
  const clock = new NodeClock();
  const isInteractive = process.stdout.isTTY === true && process.stderr.isTTY === true;
  // The terminal already shows the files, so a log on the same terminal leaves out what would repeat that.
  const logsToTerminal = isInteractive && config.flags['log-outputs'].join() === 'default';
  const level = logsToTerminal && config.logLevel === 'info' ? 'warn' : config.logLevel;
  const progress = new DaemonProgress(clock, isInteractive && config.flags['log-format'] !== 'json');
  const log = progress.log(await openLog(config.flags, level));
  logConsoleErrors(log);
  for (const warning of [...config.warnings, ...untrustedDirectoryWarnings(config.flags)])
    log.warn({}, warning);
  const systemd = connectToSystemd(process.env, clock, log, config.flags['watchdog-interval']);
  // Commands must not inherit the variables that connectToSystemd has removed.
  snapshotEnvironment();
  const flags = await untilSrvNodes(config.flags, log, clock);
  if (!flags['no-render']) logSource(flags, sourceSpec(flags), log);
  const terminalFds = [0, 1, 2].filter((fd) => isatty(fd));
  return {
    config: { ...config, flags },
    flags,
    clock,
    log,
    rendererLogLevel: logsToTerminal && level !== 'debug' ? 'silent' : level,
    isInteractive,
    terminalFds,
    progress,
    systemd,
    unit: new UnitReporter({ notify: systemd, clock, log }),
    lifecycle: new Lifecycle(process, clock, { onTerminal: terminalFds.length > 0, log }),
  };
}

/** A daemon waits for DNS as it waits for its store: until it is stopped. */
async function untilSrvNodes(flags: DaemonFlags, log: Log, clock: Clock): Promise<DaemonFlags> {
  for (let reported = ''; ;) {
    try {
      return await withSrvNodes(flags, reported === '' ? log : silentLog);
    } catch (error) {
      if (messageOf(error) !== reported)
        log.warn({}, `${messageOf(error)}; trying again every ${SRV_RETRY_MS / 1000} s`);
      reported = messageOf(error);
    }
    await sleep(clock, SRV_RETRY_MS);
  }
}

/** Without a member or a terminal, the default is confd's log format, so that existing log parsers keep working. */
async function openLog(flags: DaemonFlags, level: LogLevel): Promise<Log> {
  const outputs = flags['log-outputs'];
  const isTerminal = process.stderr.isTTY === true && outputs.join() === 'default';
  if (isTerminal && flags['log-format'] === '') {
    const colors = pc.createColors(usesColor(flags.color, true, process.env));
    return terminalLog(level, (text) => writeStderr(Buffer.from(text)), colors);
  }
  const destination = logDestination(outputs);
  const write = (line: string, lineLevel: keyof Log): void => destination.write(line, lineLevel);
  const hasMember = usesBackend(flags, 'embedded');
  if (hasMember && destination.isJournal && flags['log-format'] === '')
    return textLog(level, write, { isDaemon: true, isJournal: true });
  const format = flags['log-format'] || (hasMember ? 'json' : 'text');
  return format === 'json' ? await pinoLog(level, write) : textLog(level, write, { isDaemon: true });
}
