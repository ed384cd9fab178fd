import type { Client } from '../../../../client/index.ts';
import { type FlagValues, flag } from '../../../../lib/flags/index.ts';
import { type Compare, type PutRequest, PutResponse } from '../../../../proto/generated/etcd_rpc.ts';
import { modifiedAt, putOp } from '../../../../proto/index.ts';
import { putJson } from '../../../output/json.ts';
import { CHANGE_FLAGS, validateChangeFlags } from '../../change/flags.ts';
import { previousIn, submitChange } from '../../change/submit.ts';
import { hasOwnFlag, parseLeaseId, utf8 } from '../../invocation/arguments.ts';
import { badArguments, command } from '../../invocation/command.ts';
import { readWholeValue } from '../../invocation/lines.ts';

/** Flags that are also valid for a put inside a transaction. */
export const PUT_FLAGS = {
  lease: flag.string('lease to attach the key to, in hex', { default: '0' }),
  'prev-kv': flag.boolean('also show the key with the value that was overwritten'),
  'ignore-value': flag.boolean("keep the key's value"),
  'ignore-lease': flag.boolean("keep the key's lease"),
};

/** Builds the request for `put <key> [value]`; calls `readValue` if the value isn't an argument. */
export async function putRequest(
  args: readonly Buffer[],
  flags: FlagValues<typeof PUT_FLAGS>,
  readValue: () => Promise<Buffer>,
): Promise<PutRequest> {
  const [key, value] = args;
  const ignoreValue = flags['ignore-value'];
  if (key === undefined) throw badArguments(MISSING_VALUE);
  if (ignoreValue && value !== undefined) {
    throw badArguments("put command needs only 1 argument when 'ignore-value' is set");
  }
  const lease = parseLeaseId(flags.lease, 'bad lease ID');
  let bytes = value ?? Buffer.alloc(0);
  if (value === undefined && !ignoreValue) {
    bytes = await readValue();
    if (bytes.length === 0) throw badArguments(MISSING_VALUE);
  }
  return {
    key,
    value: bytes,
    lease,
    prevKv: flags['prev-kv'],
    ignoreValue,
    ignoreLease: flags['ignore-lease'],
  };
}

const MISSING_VALUE = 'put command needs 1 argument and input from stdin or 2 arguments';

export const put = command({
  synopsis: '[flags] <key> <value>   (reads standard input if <value> is omitted)',
  description:
    "Without --wait, put returns as soon as the key is stored. With --wait, the exit code also says whether the files and hooks have applied the change. If they haven't, the key is still stored, unless its value is invalid, or would newly break a file. --check also shows how the files would change.\n\n" +
    'A value that begins with "-" goes after "--": put <key> -- <value>.',
  examples: [
    ['confetctl put /web/a 10.0.0.1:80 --wait', 'add a server, and wait until the services have it'],
    ['confetctl put /app/port 80 --check', 'store the key only if the new files pass their checks'],
    ['confetctl put /tls/cert < cert.pem', 'store the content of a file'],
  ],
  flags: {
    ...PUT_FLAGS,
    ttl: flag.seconds('delete the key after this time, by attaching it to a new lease; 0: never'),
    check: flag.boolean(
      'first show how files would change, and store the key only if their checks run and pass; with --check=false, --wait and --drain store even a value that breaks a file',
    ),
    ...CHANGE_FLAGS,
  },
  async run(invocation, flags, origins, given) {
    validateChangeFlags(flags, origins);
    // etcdctl ignores further arguments.
    if (invocation.args.length > 2 && hasOwnFlag(given, PUT_FLAGS))
      throw badArguments('put takes a key and one value: quote a text that has spaces');
    if (flags.check && flags['ignore-value'])
      throw badArguments('--check needs a value: remove --ignore-value');
    const request = await putRequest(invocation.args.map(utf8), flags, () =>
      readWholeValue(invocation.deps.stdin),
    );
    if (flags.ttl < 0) throw badArguments('--ttl must not be negative');
    if (flags.ttl > 0 && (request.lease !== 0n || request.ignoreLease))
      throw badArguments("--ttl creates a lease, so it can't be used with --lease or --ignore-lease");
    const printer = await invocation.printer();
    const choosesLease = flags.ttl > 0 || request.lease !== 0n || request.ignoreLease;
    const propose = async () => {
      const { rejectLeased } = await import('../../keys/plan.ts');
      const { key, value } = request;
      const [before] = (await (await invocation.client()).range({ key })).kvs;
      const changes = [{ key, before, value }];
      if (!choosesLease) rejectLeased(changes, 'keep its lease with --ignore-lease, or delete it first');
      return { changes, conditions: [modifiedAt(key, before?.modRevision ?? 0)] };
    };
    await submitChange(invocation, flags, origins, {
      puts: [{ ...request, hasNewLease: flags.ttl > 0 }],
      readPrevious: previousIn(invocation, [{ key: request.key, rangeEnd: Buffer.alloc(0) }]),
      hasTypedKeys: true,
      // --check finds an invalid value itself.
      validated: origins.check === 'default' && !request.ignoreValue ? async () => [request] : undefined,
      propose: flags.check ? propose : undefined,
      async store(client, conditions) {
        const lease =
          flags.ttl > 0 ? (await client.leaseGrant({ TTL: Math.ceil(flags.ttl / 1_000) })).ID : request.lease;
        const response = await putIf(client, conditions, { ...request, lease });
        const revision = response.header?.revision ?? 0;
        return {
          change: { revision, since: revision, written: [request.key], deleted: [] },
          text: printer.put(response),
          json: putJson(response),
        };
      },
    });
  },
});

async function putIf(client: Client, conditions: readonly Compare[], request: PutRequest) {
  if (conditions.length === 0) return await client.put(request);
  const { writeIf } = await import('../../keys/write.ts');
  return PutResponse.fromPartial(await writeIf(client, conditions, putOp(request)));
}
