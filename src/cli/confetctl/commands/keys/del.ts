import { type FlagValues, flag } from '../../../../lib/flags/index.ts';
import { toByteString, withoutReserved } from '../../../../lib/index.ts';
import { sleep } from '../../../../lib/io/index.ts';
import { type DeleteRangeRequest, DeleteRangeResponse } from '../../../../proto/generated/etcd_rpc.ts';
import { deleteOp } from '../../../../proto/index.ts';
import { failure } from '../../../exit-error.ts';
import { deleteRangeJson } from '../../../output/json.ts';
import { goQuote } from '../../../output/text.ts';
import { CHANGE_FLAGS, PREVIOUS, validateChangeFlags } from '../../change/flags.ts';
import type { Proposal } from '../../change/review.ts';
import { previousIn, submitChange } from '../../change/submit.ts';
import { hasOwnFlag, keyRange, RANGE_FLAGS, utf8 } from '../../invocation/arguments.ts';
import { badArguments, command, type Invocation } from '../../invocation/command.ts';
import { nonePutAfter, readRanges, toSelector } from '../../keys/bulk.ts';
import { hasNoNeighbours, keysBelowHint, refuseNeighbours } from '../../keys/neighbours.ts';
import { warnOfOtherSpelling } from '../../keys/other-spelling.ts';
import { maxPayloadBytes, tooLargeToCheck, writeIf } from '../../keys/write.ts';

/** As in etcdctl, the user gets time to cancel the deletion of a range, because a second argument is often a mistake. */
const RANGE_DELETE_DELAY_MS = 2_000;

/** Flags that are also valid for a del inside a transaction. */
export const DEL_FLAGS = {
  ...RANGE_FLAGS,
  'prev-kv': flag.boolean('also show each key that was deleted, with its last value'),
};

const RANGE_FLAG = {
  range: flag.boolean(
    'delete the range [<key>, <range_end>) without a delay; required for a range with any flag that etcdctl lacks, such as --wait',
  ),
};

/** Builds the request for `del <key> [range_end]`. */
export function delRequest(args: readonly Buffer[], flags: FlagValues<typeof DEL_FLAGS>): DeleteRangeRequest {
  const [key, end] = args;
  if (key === undefined || args.length > 2) {
    throw badArguments('del command needs one argument as key and an optional argument as range_end');
  }
  return { ...keyRange(key, end, flags), prevKv: flags['prev-kv'] };
}

export const del = command({
  synopsis: '[flags] <key> [range_end]',
  description:
    'Prints the number of deleted keys. If a key holds the address of a server, add --drain to wait until you can stop that server.\n\n' +
    'With --wait, --drain or --check, a prefix that ends in a letter or digit is refused if it matches a longer name, as /sites/shop matches /sites/shop-eu. End it with a slash.',
  examples: [
    ['confetctl del /web/a --drain', 'remove a server, and wait for its last request'],
    ['confetctl del /web/ --prefix --wait', 'delete all keys below /web/, and wait for the files'],
  ],
  flags: {
    ...DEL_FLAGS,
    ...RANGE_FLAG,
    check: flag.boolean(
      'first show how files would change, and delete the keys only if their checks run and pass; with --check=false, --wait and --drain delete even a longer name, or a key that a file needs',
    ),
    ...CHANGE_FLAGS,
  },
  async run(invocation, flags, origins, given) {
    const { args, deps } = invocation;
    validateChangeFlags(flags, origins);
    const request = delRequest(args.map(utf8), flags);
    if (args.length > 1 && !flags.range) {
      if (hasOwnFlag(given, { ...DEL_FLAGS, ...RANGE_FLAG }))
        throw badArguments(
          `two arguments are a range of keys: add --range, or ${flags.drain === '' ? 'quote a text that has spaces' : 'name a server as in --drain=HOST:PORT'}`,
        );
      await deps.stderr(
        `Warning: Keys between ${goQuote(args[0] ?? '')} and ${goQuote(args[1] ?? '')} will be deleted. Please interrupt the command within next 2 seconds to cancel. You can provide \`--range\` flag to avoid the delay.\n`,
      );
      await sleep(deps.clock, RANGE_DELETE_DELAY_MS);
    }
    const printer = await invocation.printer();
    const readPrevious = previousIn(invocation, [request]);
    // --check finds the removal of a last server itself.
    const isValidated = origins.check === 'default' && (flags.wait || flags.drain !== '');
    const sparesNeighbours = flags.prefix && (isValidated || flags.check);
    if (sparesNeighbours) await refuseNeighbours(await invocation.client(), request.key);
    // A drain of previous values ends before the deletion if there is no key.
    if (flags.drain === PREVIOUS) {
      const hint = await keysBelowHint(await invocation.client(), request);
      if (hint !== '' && (await readPrevious(0)).length === 0)
        throw failure(`nothing was stored: there is no key to delete at ${goQuote(request.key)}${hint}`);
    }
    // Without the permission to read the keys, the change can't be judged.
    const deletions = async () =>
      (await readPrevious(0).catch(() => [])).map(({ key }) => ({ key, value: undefined }));
    await submitChange(invocation, flags, origins, {
      puts: [],
      readPrevious,
      validated: isValidated ? deletions : undefined,
      propose: flags.check ? () => proposeDel(invocation, request) : undefined,
      async store(client, reviewed) {
        const conditions = [...(sparesNeighbours ? hasNoNeighbours(request.key) : []), ...reviewed];
        const response =
          conditions.length === 0
            ? await client.deleteRange(request)
            : DeleteRangeResponse.fromPartial(await writeIf(client, conditions, deleteOp(request)));
        if (response.deleted === 0 && request.rangeEnd.length === 0)
          await warnOfOtherSpelling(client, request.key, deps);
        const revision = response.header?.revision ?? 0;
        // A repeated deletion has no revision that names its keys, so the prefix has to select the files.
        const isRepeated = flags.prefix && response.deleted === 0 && flags.drain === '';
        const change = {
          revision,
          since: response.deleted > 0 ? revision : undefined,
          written: [],
          ranges: [request],
          unmatched: response.deleted === 0 ? [request] : [],
          deleted: request.rangeEnd.length === 0 || isRepeated ? [request.key] : undefined,
        };
        return { change, text: printer.del(response), json: deleteRangeJson(response) };
      },
    });
  },
});

/** For --check. confetd's own keys are left out, because hosts keep changing them. */
async function proposeDel(invocation: Invocation, { key, rangeEnd }: DeleteRangeRequest): Promise<Proposal> {
  const ranges = withoutReserved({ key: toByteString(key), end: toByteString(rangeEnd) }).map(toSelector);
  const { pairs, revision } = await readRanges(await invocation.client(), ranges);
  const changes = pairs.map((before) => ({ key: before.key, before, value: undefined }));
  return {
    changes,
    skipped:
      changes.length === 0
        ? { type: 'disabled', reason: 'no key would be deleted' }
        : tooLargeToCheck(changes, maxPayloadBytes(invocation.globals['max-request-bytes'])),
    conditions: ranges.map((range) => nonePutAfter(revision, range)),
  };
}
