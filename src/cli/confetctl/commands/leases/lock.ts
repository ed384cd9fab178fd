import { flag } from '../../../../lib/flags/index.js';
import { failure } from '../../../exit-error.js';
import { badArguments, command } from '../../invocation/command.js';
import { describeExit } from '../../invocation/deps.js';
import { withLock } from './session.js';

export const lock = command({
  synopsis: '[--ttl N] <lockname> [-- cmd args…]',
  description:
    'The command gets ETCD_LOCK_KEY and ETCD_LOCK_REV. Without a command, the lock is held until Ctrl-C.',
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
      if (!('exitCode' in exit) || exit.exitCode !== 0) throw failure(describeExit(exit));
    });
  },
});
