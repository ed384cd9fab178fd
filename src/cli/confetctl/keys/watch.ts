import type { Client, WatchEnd, WatchHandle, WatchOptions } from '../../../client/index.js';
import type { FlagValues } from '../../../lib/flags/index.js';
import { flag } from '../../../lib/flags/index.js';
import { type Event, Event_EventType } from '../../../proto/generated/etcd_kv.js';
import type { WatchResponse } from '../../../proto/generated/etcd_rpc.js';
import { EXIT, ExitError, failure } from '../../exit-error.js';
import type { Printer } from '../../output/printer.js';
import { goQuote } from '../../output/text.js';
import { selection, utf8 } from '../arguments.js';
import { badArguments, command, type Invocation } from '../command.js';
import { linesOf } from '../lines.js';
import type { CommandExit, Ports } from '../ports.js';
import { parseWords, wordsOf } from '../tokenize.js';

const WATCH_FLAGS = {
  prefix: flag.boolean('all keys that begin with <key>'),
  rev: flag.integer('revision to start from; 0 means now'),
  'prev-kv': flag.boolean('also print the previous key-value pair'),
  'progress-notify': flag.boolean('print the revision from time to time while nothing changes'),
};

interface Wanted extends WatchOptions {
  /** Command to run for each event; empty if there is none. */
  readonly exec: readonly string[];
}

export const watch = command({
  synopsis: '[flags] <key> [range_end] [-- cmd args…]',
  description:
    'A command after -- runs for each event, with ETCD_WATCH_REVISION, ETCD_WATCH_EVENT_TYPE, ETCD_WATCH_KEY and\n' +
    'ETCD_WATCH_VALUE (quoted) in its environment. With -i, lines of "watch …" or "progress" are read from standard input.',
  flags: {
    ...WATCH_FLAGS,
    interactive: flag.boolean('read watches from standard input', { short: 'i' }),
  },
  async run(invocation, flags) {
    const printer = await invocation.printer();
    if (flags.interactive) {
      await interactive(invocation, printer);
      return;
    }
    const { args, argsBeforeDashes, ports } = invocation;
    const { env } = ports;
    const fromEnv = (name: string): string =>
      env[`CONFETCTL_WATCH_${name}`] ?? env[`ETCDCTL_WATCH_${name}`] ?? '';
    const keys = args.slice(0, argsBeforeDashes);
    const variables = [fromEnv('KEY'), fromEnv('RANGE_END')].filter((text) => text !== '');
    const exec = args.slice(keys.length);
    if (argsBeforeDashes !== undefined && exec.length === 0) {
      throw badArguments('bad number of arguments (found separator --, but no commands)');
    }
    const wanted = wantedOf(keys.length > 0 ? keys.map(utf8) : variables.map(utf8), exec, flags);
    const end = await follow(await invocation.client(), wanted, printer, ports).ended;
    await tellEnd(end, printer, ports);
    throw new ExitError(EXIT.interrupted, 'watch is canceled by the server');
  },
});

function wantedOf(
  keys: readonly Buffer[],
  exec: readonly string[],
  flags: FlagValues<typeof WATCH_FLAGS>,
): Wanted {
  const [key, end] = keys;
  if (key === undefined || keys.length > 2)
    throw badArguments('watch needs a key, and at most the end of a range: see confetctl watch --help');
  if (end !== undefined && flags.prefix)
    throw badArguments('`range_end` and `--prefix` are mutually exclusive');
  return {
    ...selection(key, end, flags),
    startRevision: flags.rev,
    prevKv: flags['prev-kv'],
    progressNotify: flags['progress-notify'],
    exec,
  };
}

interface Followed {
  readonly watching: WatchHandle;
  readonly ended: Promise<WatchEnd>;
}

/** Prints the events of a watch in order and runs its command. Rejects if printing or the command fails. */
function follow(client: Client, wanted: Wanted, printer: Printer, ports: Ports): Followed {
  let queue: Promise<void> = Promise.resolve();
  let watching!: WatchHandle;
  const ended = new Promise<WatchEnd>((resolve, reject) => {
    const next = (task: () => Promise<void>): Promise<void> => {
      queue = queue.then(task);
      queue.catch(reject);
      return queue;
    };
    watching = client.watch(wanted, {
      events: (response) => next(() => show(response, wanted.exec, printer, ports)),
      progress: (response) =>
        void next(() => ports.stdout(`progress notify: ${response.header?.revision ?? 0}\n`)),
      lost: (reason) => void next(() => ports.stderr(`watch interrupted, retrying: ${reason}\n`)),
      ended: (end) => void next(async () => resolve(end)),
    });
  });
  // The caller that awaits the promise handles the failure; this prevents an unhandled rejection while an interactive
  // watch reads the next line.
  ended.catch(() => {});
  return { ended, watching };
}

async function show(
  response: WatchResponse,
  exec: readonly string[],
  printer: Printer,
  ports: Ports,
): Promise<void> {
  await ports.stdout(printer.watch(response));
  if (exec.length === 0) return;
  for (const event of response.events) {
    const end = await ports.execute(exec, environmentOf(event, response.header?.revision ?? 0));
    if ('exitCode' in end && end.exitCode === 0) continue;
    await ports.stderr(
      `command [${exec.map((word) => goQuote(word)).join(' ')}] error (${failureOf(end)})\n`,
    );
    throw failure();
  }
}

/** Values are quoted, as in etcdctl; exec-watch passes them unquoted. */
function environmentOf({ type, kv }: Event, revision: number): Record<string, string> {
  return {
    ETCD_WATCH_REVISION: String(revision),
    ETCD_WATCH_EVENT_TYPE: type === Event_EventType.DELETE ? '"DELETE"' : '"PUT"',
    ETCD_WATCH_KEY: goQuote(kv?.key ?? ''),
    ETCD_WATCH_VALUE: goQuote(kv?.value ?? ''),
  };
}

export function failureOf(end: CommandExit): string {
  if ('failure' in end) return end.failure;
  return 'signal' in end ? `signal: ${end.signal}` : `exit status ${end.exitCode}`;
}

async function tellEnd(end: WatchEnd, printer: Printer, ports: Ports): Promise<void> {
  if (end.kind !== 'replaced') await ports.stdout(printer.watch(end.response));
  await ports.stderr(`watch was canceled (${end.reason})\n`);
}

/** Reads `watch …` and `progress` commands until standard input ends. */
async function interactive(invocation: Invocation, printer: Printer): Promise<void> {
  const { ports } = invocation;
  const client = await invocation.client();
  const followed: Followed[] = [];
  const failed = new AbortController();
  for await (const line of linesOf(ports.stdin)) {
    if (failed.signal.aborted) break;
    const [first, ...words] = wordsOf(line);
    const verb = first?.toString('utf8');
    if (verb === 'progress' && words.length === 0) {
      for (const each of followed) each.watching.requestProgress();
    } else if (verb === undefined) {
      await ports.stderr(`Invalid command: ${line} (watch and progress supported)\n`);
    } else if (verb !== 'watch') {
      await ports.stderr(`Invalid command ${line} (only support watch)\n`);
    } else if (words.length === 0) {
      await ports.stderr(`Invalid command ${line} (command type or key is not provided)\n`);
    } else {
      const { flags, args, argsBeforeDashes } = parseWords(WATCH_FLAGS, words);
      const keys = args.slice(0, argsBeforeDashes);
      const exec = args.slice(keys.length).map((word) => word.toString('utf8'));
      const each = follow(client, wantedOf(keys, exec, flags), printer, ports);
      followed.push(each);
      each.ended.then(
        (end) => tellEnd(end, printer, ports),
        () => failed.abort(),
      );
    }
  }
  for (const each of followed) each.watching.close();
  throw new ExitError(EXIT.invalidInput, 'Error reading watch request line: EOF');
}
