import type { FlagValues } from '../../../lib/flags/index.js';
import { flag } from '../../../lib/flags/index.js';
import { sleep } from '../../../lib/io/index.js';
import type { DeleteRangeRequest } from '../../../proto/generated/etcd_rpc.js';
import { goQuote } from '../../output/text.js';
import { RANGE_FLAGS, selection, utf8 } from '../arguments.js';
import { badArguments, command } from '../command.js';
import { ANY_KEY } from '../files/renderer.js';
import { checkWait, WAIT_FLAGS, waitIfAsked } from './wait-flags.js';

/** How long a range is not deleted yet, as in etcdctl: a forgotten --prefix often looks like one. */
const SECOND_THOUGHTS_MS = 2_000;

/** Flags that are also valid for a del inside a transaction. */
export const DEL_FLAGS = {
  ...RANGE_FLAGS,
  'prev-kv': flag.boolean('print the deleted key-value pairs'),
};

/** Builds the request for `del <key> [range_end]`. */
export function delRequest(args: readonly Buffer[], flags: FlagValues<typeof DEL_FLAGS>): DeleteRangeRequest {
  const [key, end] = args;
  if (key === undefined || args.length > 2) {
    throw badArguments('del command needs one argument as key and an optional argument as range_end');
  }
  return { ...selection(key, end, flags), prevKv: flags['prev-kv'] };
}

export const del = command({
  synopsis: '[flags] <key> [range_end]',
  flags: {
    ...DEL_FLAGS,
    range: flag.boolean('delete the range [<key>, <range_end>) without a delay'),
    ...WAIT_FLAGS,
  },
  async run(invocation, flags) {
    const { args, ports } = invocation;
    checkWait(flags);
    const request = delRequest(args.map(utf8), flags);
    if (args.length > 1 && !flags.range) {
      await ports.stderr(
        `Warning: Keys between ${goQuote(args[0] ?? '')} and ${goQuote(args[1] ?? '')} will be deleted. Please interrupt the command within next 2 seconds to cancel. You can provide \`--range\` flag to avoid the delay.\n`,
      );
      await sleep(ports.clock, SECOND_THOUGHTS_MS);
    }
    const printer = await invocation.printer();
    const client = await invocation.client();
    const response = await client.deleteRange(request);
    await invocation.print(printer.del(response));
    const isOne = request.rangeEnd.length === 0;
    await waitIfAsked(invocation, flags, response.header?.revision ?? 0, isOne ? request.key : ANY_KEY);
  },
});
