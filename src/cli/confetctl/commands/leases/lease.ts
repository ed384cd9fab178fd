import { flag, parseInteger } from '../../../../lib/flags/index.ts';
import { etcdMessage, Mutex, messageOf } from '../../../../lib/index.ts';
import { type LeaseKeepAliveResponse, LeaseService } from '../../../../proto/generated/etcd_rpc.ts';
import { EXIT, ExitError, failure } from '../../../exit-error.ts';
import { hexLease } from '../../../output/columns.ts';
import { changeMessage, MESSAGE_FLAG } from '../../change/message.ts';
import { onlyArgument, parseLeaseId } from '../../invocation/arguments.ts';
import { badArguments, command } from '../../invocation/command.ts';
import { printMessage } from '../../invocation/request.ts';

export const leaseGrant = command({
  synopsis: '<ttl>   (seconds)',
  async run(invocation) {
    const text = onlyArgument(invocation, 'lease grant command needs TTL argument');
    const ttl = parseInteger(text);
    if (ttl === undefined) {
      throw badArguments(`bad TTL (strconv.ParseInt: parsing ${JSON.stringify(text)}: invalid syntax)`);
    }
    const client = await invocation.client();
    const response = await client.leaseGrant({ TTL: ttl }).catch((error: unknown) => {
      throw failure(`failed to grant lease (${messageOf(error)})`);
    });
    await invocation.print((await invocation.printer()).leaseGrant(response));
  },
});

export const leaseRevoke = command({
  synopsis: '<leaseID>',
  flags: MESSAGE_FLAG,
  async run(invocation, flags) {
    const text = onlyArgument(invocation, 'lease revoke command needs 1 argument');
    const id = parseLeaseId(text);
    const message = changeMessage(invocation, flags.message);
    const client = (await invocation.client()).withMessage(message);
    const response = await client.leaseRevoke(id).catch((error: unknown) => {
      throw failure(`failed to revoke lease (${messageOf(error)})`);
    });
    await printMessage(invocation, response, {
      text: `lease ${hexLease(id)} revoked\n`,
      fields: '',
    });
  },
});

export const leaseTimeToLive = command({
  synopsis: '[--keys] <leaseID>',
  flags: { keys: flag.boolean('also print the attached keys') },
  async run(invocation, flags) {
    const text = onlyArgument(invocation, 'lease timetolive command needs lease ID as argument');
    const id = parseLeaseId(text);
    const response = await invocation.call(
      LeaseService.leaseTimeToLive,
      { ID: id, keys: flags.keys },
      'read',
    );
    await invocation.print((await invocation.printer()).leaseTimeToLive(response, flags.keys));
  },
});

export const leaseList = command({
  async run(invocation) {
    const response = await invocation.call(LeaseService.leaseLeases, {}, 'read');
    await invocation.print((await invocation.printer()).leases(response));
  },
});

export const leaseKeepAlive = command({
  synopsis: '[--once] <leaseID>',
  flags: { once: flag.boolean('renew once and exit') },
  async run(invocation, flags) {
    const text = onlyArgument(invocation, 'lease keep-alive command needs lease ID as argument');
    const id = parseLeaseId(text);
    const { deps } = invocation;
    const client = await invocation.client();
    const printer = await invocation.printer();
    if (!flags.once) deps.onClosedOutput?.('end');
    const stop = new AbortController();
    const output = new Mutex();
    const print = async (response: LeaseKeepAliveResponse): Promise<void> => {
      try {
        await invocation.print(printer.leaseKeepAlive(response));
      } catch (error) {
        stop.abort(error);
      }
    };
    const end = await client.keepAlive({
      id,
      once: flags.once,
      signal: stop.signal,
      renewed: (response) => void output.run(() => print(response)),
      lost: (reason) => void deps.stderr(`keep-alive interrupted, retrying: ${reason}\n`),
    });
    await output.idle();
    stop.signal.throwIfAborted();
    if (end !== 'expired') return;
    if (flags.once) throw new ExitError(EXIT.badConnection, etcdMessage('leaseNotFound'));
    await invocation.print(`lease ${hexLease(id)} expired or revoked.\n`);
  },
});
