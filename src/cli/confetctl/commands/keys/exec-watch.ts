import { flag } from '../../../../lib/flags/index.ts';
import { defer, isReservedKey, Mutex, withoutReserved } from '../../../../lib/index.ts';
import { unlessAborted } from '../../../../lib/io/index.ts';
import { bytesOf, byteText } from '../../../../lib/text/index.ts';
import { type Event, Event_EventType } from '../../../../proto/generated/etcd_kv.ts';
import { changeOfPut, type HookEvent, hookEnvironment } from '../../../../render/hooks/index.ts';
import { EXIT, ExitError, failure } from '../../../exit-error.ts';
import { goQuote } from '../../../output/text.ts';
import { keyRange, type RangeSelector, utf8 } from '../../invocation/arguments.ts';
import { badArguments, command } from '../../invocation/command.ts';
import { type CliDeps, describeExit } from '../../invocation/deps.ts';
import { warnOfOutage } from '../../invocation/majority.ts';
import { toSelector } from '../../keys/bulk.ts';
import { withLeadingSlash } from '../../keys/other-spelling.ts';
import { type ActiveWatch, startWatch, type WatchHandlers } from './watch-loop.ts';

export const execWatch = command({
  synopsis: '[flags] <key> -- cmd args…',
  description:
    'exec-watch exists for scripts that were written for etcdctl. For anything new, prefer a [[hook]] in conf.d, which retries a failed command, and continues after a restart.\n\n' +
    "The command finds the change in ETCD_WATCH_ACTION, ETCD_WATCH_KEY, ETCD_WATCH_VALUE and ETCD_WATCH_MODIFIED_INDEX, without quotes, and in the variables of a hook. A key or value that has a NUL, isn't UTF-8 or is longer than 64 KiB leaves its variable unset. If the command fails, exec-watch continues with the next change; if it can't be started, the watch ends.\n\n" +
    "Unlike in etcdctl, the action is always `set` or `delete`, hidden keys count too, and deleting a directory runs the command for each of its keys. For etcdctl's behavior, set ETCDCTL_API=2. Watching `foo` also watches `/foo`; the order holds within each spelling. The hosts' records in /_confetd/ are left out unless you name that directory. A prefix such as `/` is therefore watched in two parts, the keys before and after that directory, and the order holds within each.\n\n" +
    'After a lost connection, exec-watch continues where it was, or exits with 5 if the store has compacted that revision. For an idle key, the revision can be 20 minutes old, so keep a longer history. The records of --discovery-srv are read only at the start.',
  examples: [
    ['confetctl exec-watch /web/ --prefix -- ./sync.sh', 'run a script when a key below /web/ changes'],
  ],
  flags: {
    prefix: flag.boolean('all keys that begin with <key>'),
    recursive: flag.boolean('the key and all keys under <key>/', { short: 'r' }),
    rev: flag.integer('replay the changes since this revision; 0 means only new ones'),
    'after-index': flag.integer('like --rev, but begin after this revision', { min: 0 }),
  },
  async run(invocation, { prefix, recursive, rev, 'after-index': afterIndex }) {
    const { args, argsBeforeDashes = 1, deps } = invocation;
    const [key, ...others] = args.slice(0, argsBeforeDashes);
    const exec = args.slice(argsBeforeDashes);
    if (key === undefined || others.length > 0 || exec.length === 0) {
      throw badArguments('exec-watch needs one key and a command: exec-watch [--prefix] KEY -- cmd args…');
    }
    if (rev !== 0 && afterIndex !== 0) throw badArguments('give either --rev or --after-index');
    const startRevision = afterIndex === 0 ? rev : afterIndex + 1;
    const interrupted = deps.interruptSignal();
    const client = await invocation.client();
    const mutex = new Mutex();
    const follow = (
      name: Buffer,
      handlers?: Pick<WatchHandlers, 'warn'>,
    ): Omit<ActiveWatch, 'requestProgress'> => {
      const range = keyRange(name, undefined, { prefix: prefix || recursive });
      const event = async (received: Event): Promise<void> => {
        const change = toHookEvent(received);
        if (change !== undefined && (!recursive || isInDirectory(change.key, byteText(name))))
          await runCommand(exec, change, deps);
      };
      // Without progress notifications, the watch of an idle key would resume at a revision that is long compacted.
      const options = { startRevision, prevKv: true, progressNotify: true };
      const watches = partsToWatch(range).map((part, index) =>
        startWatch(client, { ...part, ...options }, { ...(index === 0 && handlers), event }, mutex),
      );
      return {
        ended: Promise.race(watches.map(({ ended }) => ended)),
        close: () => {
          for (const watch of watches) watch.close();
        },
      };
    };
    const given = follow(utf8(key), { warn: (line) => warnOfOutage(invocation, line) });
    const otherKey = withLeadingSlash(utf8(key));
    const other = otherKey && follow(otherKey);
    const otherEnded = other?.ended.then(async (end) => {
      if (end.kind !== 'cancelled') return end;
      // The user may have a permission only for the key as it was given.
      await deps.stderr(`warning: /${key} is not watched (${end.reason})\n`);
      return await given.ended;
    });
    using _other = defer(() => other?.close());
    using _given = defer(() => given.close());
    const end = await unlessAborted(Promise.race([given.ended, otherEnded ?? given.ended]), interrupted);
    if (end !== undefined)
      throw new ExitError(EXIT.interrupted, `watch is canceled by the server (${end.reason})`);
  },
});

/** Leaves out the reserved keys, which change with each report of each host, unless the range names their directory. */
function partsToWatch(range: RangeSelector): readonly RangeSelector[] {
  const [key, end] = [range.key.toString('latin1'), range.rangeEnd.toString('latin1')];
  if (isReservedKey(`${key}/`)) return [range];
  return withoutReserved({ key, end }).map(toSelector);
}

/** Rejects only if the command can't be started. */
async function runCommand(exec: readonly string[], event: HookEvent, deps: CliDeps): Promise<void> {
  const env = hookEnvironment({ revision: event.modRevision, count: 1, events: [event] });
  const change = `${goQuote(bytesOf(event.key))} at revision ${event.modRevision}`;
  for (const name of ['ETCD_WATCH_KEY', 'ETCD_WATCH_VALUE'])
    if (env[name] === undefined)
      await deps.stderr(
        `warning: ${name} is not set for ${change}: the text has a NUL, isn't UTF-8 or is longer than 64 KiB\n`,
      );
  const exit = await deps.execute(exec, env, 'ignore');
  if ('failure' in exit) throw failure(exit.failure);
  if ('signal' in exit || exit.exitCode !== 0)
    await deps.stderr(`${exec[0]} failed for ${change}: ${describeExit(exit)}\n`);
}

/** As in the v2 API, the directory `/foo` covers `/foo` and `/foo/bar`, but not `/foobar`. */
function isInDirectory(key: string, directory: string): boolean {
  return key === directory || key.startsWith(directory.endsWith('/') ? directory : `${directory}/`);
}

function toHookEvent({ type, kv, prevKv }: Event): HookEvent | undefined {
  if (kv === undefined) return undefined;
  const { modRevision, createRevision } = kv;
  const [key, value, previous] = [byteText(kv.key), byteText(kv.value), prevKv && byteText(prevKv.value)];
  if (type === Event_EventType.DELETE) return { type: 'delete', key, value, previous, modRevision };
  // The previous value is missing if its revision has been compacted.
  const isUnknown = previous === undefined && createRevision !== modRevision;
  const change = isUnknown ? undefined : changeOfPut(value, previous);
  return { type: 'put', change, key, value, previous, modRevision };
}
