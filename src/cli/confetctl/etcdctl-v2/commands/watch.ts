import { flag } from '../../../../lib/flags/index.ts';
import { failure } from '../../../exit-error.ts';
import type { CommandExit } from '../../invocation/deps.ts';
import { command, keyArgument } from '../command.ts';
import { badArguments } from '../errors.ts';
import { watchKey } from '../keys-api.ts';

/** Flags of both `watch` and `exec-watch`. */
const WATCH_FLAGS = {
  'after-index': flag.integer('begin with the first change after this index; 0 means now', { min: 0 }),
  recursive: flag.boolean('also watch everything below the key', { short: 'r' }),
};

export const watch = command({
  synopsis: '[flags] <key>',
  description: 'Exits after the first change to a key; changes to directories are not printed.',
  flags: {
    forever: flag.boolean('print all changes until interrupted', { short: 'f' }),
    ...WATCH_FLAGS,
  },
  async run(invocation, { recursive, forever, 'after-index': afterIndex }) {
    const key = keyArgument(invocation);
    const client = await invocation.client();
    const { deps } = invocation;
    deps.onClosedOutput?.('end');
    for await (const change of watchKey(client, { key, recursive, afterIndex }, deps.interruptSignal())) {
      if (change.node.dir === true) continue;
      if (recursive) await deps.stdout(Buffer.from(`[${change.action}] ${change.node.key ?? ''}\n`));
      await invocation.print(change);
      if (!forever) return;
    }
  },
});

/** Number of commands that may run at the same time; the next change waits for one to exit. */
const MAX_RUNNING = 100;

export const execWatch = command({
  synopsis: '[flags] <key> -- cmd args…',
  description:
    'Each change starts the command, even while earlier ones are still running. Its environment holds ' +
    'ETCD_WATCH_ACTION, ETCD_WATCH_KEY, ETCD_WATCH_VALUE and ETCD_WATCH_MODIFIED_INDEX.',
  flags: WATCH_FLAGS,
  async run(invocation, { recursive, 'after-index': afterIndex }) {
    const { args, deps } = invocation;
    const [key, separator] = args;
    const exec = args.slice(separator === '--' ? 2 : 1);
    if (key === undefined || exec.length === 0) throw badArguments('key and command to exec required');
    const client = await invocation.client();
    const running = new Set<Promise<CommandExit>>();
    const failed = new AbortController();
    const signal = AbortSignal.any([deps.interruptSignal(), failed.signal]);
    for await (const { action, node } of watchKey(client, { key, recursive, afterIndex }, signal)) {
      if (node.dir === true) {
        await deps.stderr(`Ignored dir ${node.key ?? ''} change\n`);
        continue;
      }
      const env = {
        ETCD_WATCH_ACTION: action,
        ETCD_WATCH_MODIFIED_INDEX: String(node.modifiedIndex ?? 0),
        ETCD_WATCH_KEY: node.key ?? '',
        ETCD_WATCH_VALUE: node.value ?? '',
      };
      const child = deps.execute(exec, env, 'ignore');
      running.add(child);
      void child.then((exit) => {
        running.delete(child);
        if ('failure' in exit) failed.abort(failure(exit.failure));
      });
      if (running.size >= MAX_RUNNING) await Promise.race(running);
    }
    failed.signal.throwIfAborted();
  },
});
