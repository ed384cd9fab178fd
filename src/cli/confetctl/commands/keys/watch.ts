import type { Client, WatchEnd, WatchOptions } from '../../../../client/index.ts';
import { type FlagValues, flag } from '../../../../lib/flags/index.ts';
import { type Event, Event_EventType } from '../../../../proto/generated/etcd_kv.ts';
import type { WatchResponse } from '../../../../proto/generated/etcd_rpc.ts';
import { EXIT, ExitError, failure } from '../../../exit-error.ts';
import type { Printer } from '../../../output/printer.ts';
import { goQuote } from '../../../output/text.ts';
import { keyRange, utf8 } from '../../invocation/arguments.ts';
import { badArguments, command, type Invocation } from '../../invocation/command.ts';
import { type CliDeps, describeExit } from '../../invocation/deps.ts';
import { readLines } from '../../invocation/lines.ts';
import { warnOfOutage } from '../../invocation/majority.ts';
import { parseTokens, tokenize } from '../../invocation/tokenize.ts';
import { otherKeyWarning, withLeadingSlash } from '../../keys/other-spelling.ts';
import { type ActiveWatch, startWatch } from './watch-loop.ts';

const WATCH_FLAGS = {
  prefix: flag.boolean('all keys that begin with <key>'),
  rev: flag.integer('replay the changes since this revision; 0 means only new ones'),
  'prev-kv': flag.boolean('also show the value that each change replaced'),
  'progress-notify': flag.boolean('print the revision from time to time while nothing changes'),
};

interface WatchSpec extends WatchOptions {
  /** Command to run for each event; empty if there is none. */
  readonly exec: readonly string[];
}

export const watch = command({
  synopsis: '[flags] <key> [range_end] [-- cmd args…]',
  description:
    'A command after -- runs for each event, with ETCD_WATCH_REVISION, ETCD_WATCH_EVENT_TYPE, ETCD_WATCH_KEY and ' +
    'ETCD_WATCH_VALUE (quoted) in its environment. With -i, lines of "watch …" or "progress" are read from standard input.\n' +
    'To run a command with retries, and across restarts, use a [[hook]] in conf.d.',
  flags: {
    ...WATCH_FLAGS,
    interactive: flag.boolean('read watches from standard input', { short: 'i' }),
  },
  async run(invocation, flags) {
    const printer = await invocation.printer();
    if (flags.interactive) {
      await runInteractive(invocation, printer);
      return;
    }
    const { args, argsBeforeDashes, deps } = invocation;
    const { env } = deps;
    const fromEnv = (name: string): string =>
      env[`CONFETCTL_WATCH_${name}`] ?? env[`ETCDCTL_WATCH_${name}`] ?? '';
    const keys = args.slice(0, argsBeforeDashes);
    const variables = [fromEnv('KEY'), fromEnv('RANGE_END')].filter((text) => text !== '');
    const exec = args.slice(keys.length);
    if (argsBeforeDashes !== undefined && exec.length === 0) {
      throw badArguments('bad number of arguments (found separator --, but no commands)');
    }
    const spec = parseWatchSpec(keys.length > 0 ? keys.map(utf8) : variables.map(utf8), exec, flags);
    const client = await invocation.client();
    const { ended } = printWatch(client, spec, printer, invocation);
    const stop = new AbortController();
    if (keys.length === 1) void warnOfMissedChange(client, utf8(keys[0] ?? ''), flags, deps, stop.signal);
    const end = await ended.finally(() => stop.abort());
    await printEnd(end, printer, deps);
    throw new ExitError(EXIT.interrupted, 'watch is canceled by the server');
  },
});

/** Warns at the first change of `/key` if `key` is watched. Never rejects: the user may have no permission for it. */
async function warnOfMissedChange(
  client: Client,
  key: Buffer,
  { prefix }: FlagValues<typeof WATCH_FLAGS>,
  deps: CliDeps,
  signal: AbortSignal,
): Promise<void> {
  const other = withLeadingSlash(key);
  if (other === undefined) return;
  const warn = async ({ events: [event] }: WatchResponse): Promise<boolean> => {
    await deps.stderr(otherKeyWarning(key, event?.kv?.key ?? other, 'has changed'));
    return true;
  };
  await client
    .watchUntil({ ...keyRange(other, undefined, { prefix }), startRevision: 0 }, signal, warn)
    .catch(() => undefined);
}

function parseWatchSpec(
  keys: readonly Buffer[],
  exec: readonly string[],
  flags: FlagValues<typeof WATCH_FLAGS>,
): WatchSpec {
  const [key, end] = keys;
  if (key === undefined || keys.length > 2)
    throw badArguments('watch needs a key, and at most the end of a range: see confetctl watch --help');
  if (end !== undefined && flags.prefix)
    throw badArguments('`range_end` and `--prefix` are mutually exclusive');
  return {
    ...keyRange(key, end, flags),
    startRevision: flags.rev,
    prevKv: flags['prev-kv'],
    progressNotify: flags['progress-notify'],
    exec,
  };
}

/** Prints the events of a watch in order and runs its command. The watch fails if printing or the command does. */
function printWatch(client: Client, spec: WatchSpec, printer: Printer, invocation: Invocation): ActiveWatch {
  const { deps } = invocation;
  const { exec } = spec;
  deps.onClosedOutput?.('end');
  return startWatch(client, spec, {
    response: (response) => deps.stdout(printer.watch(response)),
    progress: ({ header }) => deps.stdout(`progress notify: ${header?.revision ?? 0}\n`),
    warn: (line) => warnOfOutage(invocation, line),
    async event(event, { header }) {
      if (exec.length === 0) return;
      const exit = await deps.execute(exec, eventVariables(event, header?.revision ?? 0), 'ignore');
      if ('exitCode' in exit && exit.exitCode === 0) return;
      await deps.stderr(
        `command [${exec.map((word) => goQuote(word)).join(' ')}] error (${describeExit(exit)})\n`,
      );
      throw failure();
    },
  });
}

/** Values are quoted, as in etcdctl; exec-watch passes them unquoted. */
function eventVariables({ type, kv }: Event, revision: number): Record<string, string> {
  return {
    ETCD_WATCH_REVISION: String(revision),
    ETCD_WATCH_EVENT_TYPE: type === Event_EventType.DELETE ? '"DELETE"' : '"PUT"',
    ETCD_WATCH_KEY: goQuote(kv?.key ?? ''),
    ETCD_WATCH_VALUE: goQuote(kv?.value ?? ''),
  };
}

async function printEnd(end: WatchEnd, printer: Printer, deps: CliDeps): Promise<void> {
  if (end.kind !== 'replaced') await deps.stdout(printer.watch(end.response));
  await deps.stderr(`watch was canceled (${end.reason})\n`);
}

/** Reads `watch …` and `progress` commands until standard input ends. */
async function runInteractive(invocation: Invocation, printer: Printer): Promise<void> {
  const { deps } = invocation;
  const client = await invocation.client();
  const watches: ActiveWatch[] = [];
  const failed = new AbortController();
  for await (const line of readLines(deps.stdin)) {
    if (failed.signal.aborted) break;
    const [first, ...words] = tokenize(line);
    const verb = first?.toString('utf8');
    if (verb === 'progress' && words.length === 0) {
      for (const active of watches) active.requestProgress();
    } else if (verb === undefined) {
      await deps.stderr(`Invalid command: ${line} (watch and progress supported)\n`);
    } else if (verb !== 'watch') {
      await deps.stderr(`Invalid command ${line} (only support watch)\n`);
    } else if (words.length === 0) {
      await deps.stderr(`Invalid command ${line} (command type or key is not provided)\n`);
    } else {
      const { flags, args, argsBeforeDashes } = parseTokens(WATCH_FLAGS, words);
      const keys = args.slice(0, argsBeforeDashes);
      const exec = args.slice(keys.length).map((word) => word.toString('utf8'));
      const active = printWatch(client, parseWatchSpec(keys, exec, flags), printer, invocation);
      watches.push(active);
      active.ended.then(
        (end) => printEnd(end, printer, deps),
        () => failed.abort(),
      );
    }
  }
  for (const active of watches) active.close();
  throw new ExitError(EXIT.invalidInput, 'Error reading watch request line: EOF');
}
