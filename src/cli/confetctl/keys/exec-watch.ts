import { flag } from '../../../lib/flags/index.js';
import { Mutex } from '../../../lib/index.js';
import { silentLog } from '../../../lib/io/index.js';
import { commandRunner, describeExit } from '../../../lib/subprocess/index.js';
import { byteText } from '../../../lib/text/index.js';
import { Event_EventType } from '../../../proto/generated/etcd_kv.js';
import type { WatchResponse } from '../../../proto/generated/etcd_rpc.js';
import { changeOfPut, type HookBatch, type HookEvent, HookRunner } from '../../../render/hooks/index.js';
import { EXIT, ExitError } from '../../exit-error.js';
import { keyRange, utf8 } from '../arguments.js';
import { badArguments, command } from '../command.js';
import { withLeadingSlash } from './other-spelling.js';

/** Maximum delay of a Node.js timer, about 25 days. */
const MAX_TIMER_MS = 2 ** 31 - 1;

export const execWatch = command({
  synopsis: '[flags] <key> -- cmd args…',
  description:
    'exec-watch exists for scripts that were written for etcdctl. For anything new, prefer a [[hook]] in conf.d, which also retries a failed command, and continues after a restart.\n\n' +
    'The command reads the changes from standard input, as one line of JSON each. Changes that arrive during a run are passed to the next run together. The last change is also in these variables, without quotes: ETCD_WATCH_ACTION, ETCD_WATCH_KEY, ETCD_WATCH_VALUE, ETCD_WATCH_MODIFIED_INDEX and ETCD_WATCH_REVISION.\n\n' +
    'Watching `foo` also watches `/foo`, because `confetctl set foo` stores the key with a slash.',
  examples: [
    ['confetctl exec-watch /web/ --prefix -- ./sync.sh', 'run a script when a key below /web/ changes'],
  ],
  flags: {
    prefix: flag.boolean('all keys that begin with <key>'),
    recursive: flag.boolean('the key and all keys under <key>/'),
    rev: flag.integer('replay the changes since this revision; 0 means only new ones'),
    timeout: flag.seconds('time limit for each run; 0 means no limit'),
  },
  async run(invocation, flags) {
    const { args, argsBeforeDashes = 1, deps } = invocation;
    const [key, ...others] = args.slice(0, argsBeforeDashes);
    const exec = args.slice(argsBeforeDashes);
    if (key === undefined || others.length > 0 || exec.length === 0) {
      throw badArguments('exec-watch needs one key and a command: exec-watch [--prefix] KEY -- cmd args…');
    }
    const { clock } = deps;
    const interrupted = deps.interruptSignal();
    const client = await invocation.client();
    // Keeps messages and the output of the command in order.
    const output = new Mutex();
    const runner = new HookRunner({
      name: 'exec-watch',
      command: exec,
      timeoutMs: flags.timeout > 0 ? Math.min(flags.timeout, MAX_TIMER_MS) : MAX_TIMER_MS,
      run: commandRunner(clock),
      log: { ...silentLog, warn: (_fields, message) => void output.run(() => deps.stderr(`${message}\n`)) },
      onOutput: (chunk) => void output.run(() => deps.stdout(chunk)),
      onResult: ({ ok, exit }, { revision }) => {
        if (!ok && !interrupted.aborted) {
          void output.run(() =>
            deps.stderr(`${exec[0]} failed for revision ${revision}: ${describeExit(exit)}\n`),
          );
        }
      },
    });
    const stop = new AbortController();
    const follow = (name: Buffer, lost?: (reason: string) => void) => {
      const range = keyRange(name, undefined, { prefix: flags.prefix || flags.recursive });
      const path = byteText(name);
      // With --recursive, which comes from etcdctl's v2 API, `/foo` is a directory and doesn't match `/foobar`.
      const matches = (text: string): boolean =>
        !flags.recursive || text === path || text.startsWith(withTrailingSlash(path));
      const push = async (response: WatchResponse): Promise<boolean> => {
        runner.push(toBatch(response, matches));
        return false;
      };
      const signal = AbortSignal.any([interrupted, stop.signal]);
      return client.watchUntil({ ...range, startRevision: flags.rev, prevKv: true }, signal, push, lost);
    };
    const warn = (message: string): void => void output.run(() => deps.stderr(`${message}\n`));
    const ended = follow(utf8(key), (reason) => warn(`watch interrupted, retrying: ${reason}`));
    const other = withLeadingSlash(utf8(key));
    if (other !== undefined)
      void follow(other).then((end) => end && warn(`warning: /${key} is not watched (${end.reason})`));
    const end = await ended.finally(() => stop.abort());
    // When interrupted, the running command is killed; otherwise pending changes are still delivered.
    if (end === undefined) await runner.close();
    else await runner.idle();
    await output.idle();
    if (end !== undefined)
      throw new ExitError(EXIT.interrupted, `watch is canceled by the server (${end.reason})`);
  },
});

function withTrailingSlash(key: string): string {
  return key.endsWith('/') ? key : `${key}/`;
}

function toBatch(response: WatchResponse, matches: (key: string) => boolean): HookBatch {
  const events = response.events.flatMap(({ type, kv, prevKv }): HookEvent[] => {
    if (kv === undefined || !matches(byteText(kv.key))) return [];
    const { modRevision, createRevision } = kv;
    const [key, value, previous] = [byteText(kv.key), byteText(kv.value), prevKv && byteText(prevKv.value)];
    if (type === Event_EventType.DELETE) return [{ type: 'delete', key, value, previous, modRevision }];
    // The previous value is missing if its revision has been compacted.
    const isUnknown = previous === undefined && createRevision !== modRevision;
    const change = isUnknown ? undefined : changeOfPut(value, previous);
    return [{ type: 'put', change, key, value, previous, modRevision, createRevision }];
  });
  const revision = Math.max(0, ...response.events.map(({ kv }) => kv?.modRevision ?? 0));
  return { revision, events };
}
