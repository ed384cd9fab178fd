import { type FlagValues, flag } from '../../../../lib/flags/index.js';
import { sleep } from '../../../../lib/io/index.js';
import type { DeleteRangeRequest } from '../../../../proto/generated/etcd_rpc.js';
import { deleteRangeJson } from '../../../output/json.js';
import { goQuote } from '../../../output/text.js';
import { previousIn, submitChange } from '../../change/submit.js';
import { validateWaitFlags, WAIT_FLAGS } from '../../change/wait-flags.js';
import { keyRange, RANGE_FLAGS, utf8 } from '../../invocation/arguments.js';
import { badArguments, command } from '../../invocation/command.js';
import { warnOfOtherSpelling } from '../../keys/other-spelling.js';

/** As in etcdctl, the user gets time to cancel the deletion of a range, because a second argument is often a mistake. */
const RANGE_DELETE_DELAY_MS = 2_000;

/** Flags that are also valid for a del inside a transaction. */
export const DEL_FLAGS = {
  ...RANGE_FLAGS,
  'prev-kv': flag.boolean('also show each key that was deleted, with its last value'),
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
    'Prints the number of deleted keys. If a key holds the address of a server, add --drain to wait until you can stop that server.',
  examples: [
    ['confetctl del /web/a --drain', 'remove a server, and wait for its last request'],
    ['confetctl del /web/ --prefix --wait', 'delete all keys below /web/, and wait for the files'],
  ],
  flags: {
    ...DEL_FLAGS,
    range: flag.boolean('delete the range [<key>, <range_end>) without a delay'),
    ...WAIT_FLAGS,
  },
  async run(invocation, flags, origins) {
    const { args, deps } = invocation;
    validateWaitFlags(flags, origins);
    const request = delRequest(args.map(utf8), flags);
    if (args.length > 1 && !flags.range) {
      if (flags.drain !== '')
        throw badArguments(
          'two arguments are a range of keys: add --range, or name a server as in --drain=HOST:PORT',
        );
      await deps.stderr(
        `Warning: Keys between ${goQuote(args[0] ?? '')} and ${goQuote(args[1] ?? '')} will be deleted. Please interrupt the command within next 2 seconds to cancel. You can provide \`--range\` flag to avoid the delay.\n`,
      );
      await sleep(deps.clock, RANGE_DELETE_DELAY_MS);
    }
    const printer = await invocation.printer();
    await submitChange(invocation, flags, origins, {
      puts: [],
      readPrevious: previousIn(invocation, [request]),
      async store(client) {
        const response = await client.deleteRange(request);
        if (response.deleted === 0 && request.rangeEnd.length === 0)
          await warnOfOtherSpelling(client, request.key, deps);
        const revision = response.header?.revision ?? 0;
        const change = {
          revision,
          since: response.deleted > 0 ? revision : undefined,
          written: [],
          unmatched: response.deleted === 0 ? [request] : [],
          deleted: request.rangeEnd.length === 0 ? [request.key] : undefined,
        };
        return { change, text: printer.del(response), json: deleteRangeJson(response) };
      },
    });
  },
});
