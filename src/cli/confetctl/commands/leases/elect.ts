import { flag } from '../../../../lib/flags/index.ts';
import type { KeyValue } from '../../../../proto/generated/etcd_kv.ts';
import type { ResponseHeader } from '../../../../proto/generated/etcd_rpc.ts';
import { prefixRange } from '../../invocation/arguments.ts';
import { badArguments, command, type Invocation } from '../../invocation/command.ts';
import { awaitEvent, isDeletion, oldestKeyRequest, withLock } from './session.ts';

/** Seconds until the others elect a new leader if this process dies; as in etcdctl. */
const SESSION_TTL_SECONDS = 60;

export const elect = command({
  synopsis: '<election-name> <proposal> | -l <election-name>',
  description:
    'Waits until it is the leader, prints its key and proposal, and leads until Ctrl-C. With -l, it takes no part and ' +
    "prints each leader's key and proposal.",
  flags: {
    listen: flag.boolean('only print the leaders, until Ctrl-C', { short: 'l' }),
  },
  async run(invocation, flags) {
    const [name, proposal, ...more] = invocation.args;
    if (name === undefined || more.length > 0)
      throw badArguments('elect takes one election name argument and an optional proposal argument');
    if (proposal === undefined) {
      if (!flags.listen) throw badArguments('no proposal argument but -l not set');
      await observe(invocation, Buffer.from(`${name}/`, 'utf8'));
      return;
    }
    if (flags.listen) throw badArguments('proposal given but -l is set');
    const session = {
      name,
      value: proposal,
      ttl: SESSION_TTL_SECONDS,
      waitingFor: `the leader of ${name} to resign`,
      expiryMessage: 'elect: session expired',
    };
    await withLock(invocation, session, ({ holdUntilInterrupted }) => holdUntilInterrupted());
  },
});

/** Prints the key of each leader, and again whenever the leader changes its proposal. */
async function observe(invocation: Invocation, prefix: Buffer): Promise<void> {
  const printer = await invocation.printer();
  const client = await invocation.client();
  const interrupted = invocation.deps.interruptSignal();
  invocation.deps.onClosedOutput?.('end');
  const printLeader = (header: ResponseHeader | undefined, kv: KeyValue): Promise<void> =>
    invocation.print(printer.get({ header, kvs: [kv], more: false, count: 0 }));
  while (!interrupted.aborted) {
    const { header, kvs } = await client.range(oldestKeyRequest(prefix));
    const startRevision = (header?.revision ?? 0) + 1;
    const [leader] = kvs;
    if (leader === undefined) {
      await awaitEvent(client, { ...prefixRange(prefix), startRevision }, interrupted, () => true);
      continue;
    }
    await printLeader(header, leader);
    await awaitEvent(client, { key: leader.key, startRevision }, interrupted, async (event) => {
      if (isDeletion(event)) return true;
      const { kv } = event;
      if (kv !== undefined) await printLeader(header && { ...header, revision: kv.modRevision }, kv);
      return false;
    });
  }
}
