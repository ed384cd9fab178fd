import { flag } from '../../../../lib/flags/index.ts';
import { ExitError, failure } from '../../../exit-error.ts';
import { badArguments, command } from '../../invocation/command.ts';
import { describeExit } from '../../invocation/deps.ts';
import { withLock } from './session.ts';

/** The exit code of etcdctl 3.6 if a signal has ended the command. */
const KILLED = 255;

export const lock = command({
  synopsis: '[--ttl N] <lockname> [-- cmd args…]',
  description:
    'The command gets ETCD_LOCK_KEY and ETCD_LOCK_REV, and its exit code is passed on. Without a command, the lock is held until Ctrl-C.',
  flags: {
    ttl: flag.integer('seconds until the lock is released if this process dies', { default: 10 }),
  },
  async run(invocation, flags) {
    const [name, ...exec] = invocation.args;
    if (name === undefined)
      throw badArguments('lock takes a lock name argument and an optional command to execute');
    const { deps } = invocation;
    const session = {
      name,
      value: '',
      ttl: flags.ttl,
      waitingFor: `the lock ${name}`,
      expiryMessage: 'session expired: the lock may be held by another',
    };
    await withLock(invocation, session, async ({ key, revision, holdUntilInterrupted }) => {
      if (exec.length === 0) return await holdUntilInterrupted();
      const exit = await deps.execute(exec, {
        ETCD_LOCK_KEY: key.toString('utf8'),
        ETCD_LOCK_REV: String(revision),
      });
      if ('failure' in exit) throw failure(describeExit(exit));
      const code = 'exitCode' in exit ? exit.exitCode : KILLED;
      if (code !== 0) throw new ExitError(code, describeExit(exit));
    });
  },
});
