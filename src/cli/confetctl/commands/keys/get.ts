import { type FlagValues, flag } from '../../../../lib/flags/index.ts';
import {
  RangeRequest_SortOrder as Order,
  type RangeRequest,
  RangeRequest_SortTarget as SortTarget,
} from '../../../../proto/generated/etcd_rpc.ts';
import { EXIT, ExitError } from '../../../exit-error.ts';
import { CONSISTENCY_FLAG, isLinearizable, keyRange, RANGE_FLAGS, utf8 } from '../../invocation/arguments.ts';
import { badArguments, command } from '../../invocation/command.ts';
import { warnOfOtherSpelling } from '../../keys/other-spelling.ts';

/** Flags that are also valid for a get inside a transaction. */
export const GET_FLAGS = {
  ...CONSISTENCY_FLAG,
  order: flag.string('direction of the sort: ASCEND or DESCEND', { suggestions: ['ASCEND', 'DESCEND'] }),
  'sort-by': flag.string('field to sort by: KEY, VALUE, VERSION, or the revision of CREATE or MODIFY', {
    suggestions: ['CREATE', 'KEY', 'MODIFY', 'VALUE', 'VERSION'],
  }),
  limit: flag.integer('return at most this many keys; 0 means no limit'),
  ...RANGE_FLAGS,
  rev: flag.integer('revision to use; 0 means the newest'),
  'keys-only': flag.boolean('print only the keys'),
  'count-only': flag.boolean('print only the number of keys; requires --write-out=fields'),
  'min-create-rev': flag.integer('only keys created at this revision or later'),
  'max-create-rev': flag.integer('only keys created at this revision or earlier'),
  'min-mod-rev': flag.integer('only keys changed last at this revision or later'),
  'max-mod-rev': flag.integer('only keys changed last at this revision or earlier'),
  'print-value-only': flag.boolean('print only the values (simple format)'),
};

/** Builds the request for `get <key> [range_end]`. */
export function getRequest(args: readonly Buffer[], flags: FlagValues<typeof GET_FLAGS>): RangeRequest {
  const [key, end] = args;
  if (key === undefined) {
    throw badArguments('get command needs one argument as key and an optional argument as range_end');
  }
  const range = keyRange(key, end, flags);
  if (flags['keys-only'] && flags['count-only'])
    throw badArguments('`--keys-only` and `--count-only` cannot be set at the same time, choose one');
  const sortTarget = flags['sort-by'] === '' ? SortTarget.Key : SORT_TARGETS[flags['sort-by'].toUpperCase()];
  if (sortTarget === undefined) throw new ExitError(EXIT.badFeature, `bad sort target ${flags['sort-by']}`);
  const sortOrder = flags.order === '' ? Order.None : SORT_ORDERS[flags.order.toUpperCase()];
  if (sortOrder === undefined) throw new ExitError(EXIT.badFeature, `bad sort order ${flags.order}`);
  for (const field of ['create', 'mod'] as const) {
    const [min, max] = [flags[`min-${field}-rev`], flags[`max-${field}-rev`]];
    if (max > 0 && min > max)
      throw new ExitError(
        EXIT.badFeature,
        `--min-${field}-rev (${min}) is greater than --max-${field}-rev (${max})`,
      );
  }
  return {
    ...range,
    limit: flags.limit,
    revision: flags.rev,
    sortOrder,
    sortTarget,
    serializable: !isLinearizable(flags.consistency),
    keysOnly: flags['keys-only'],
    countOnly: flags['count-only'],
    minCreateRevision: flags['min-create-rev'],
    maxCreateRevision: flags['max-create-rev'],
    minModRevision: flags['min-mod-rev'],
    maxModRevision: flags['max-mod-rev'],
  };
}

const SORT_TARGETS: Readonly<Record<string, SortTarget>> = {
  CREATE: SortTarget.Create,
  KEY: SortTarget.Key,
  MODIFY: SortTarget.Mod,
  VALUE: SortTarget.Value,
  VERSION: SortTarget.Version,
};

const SORT_ORDERS: Readonly<Record<string, Order>> = { ASCEND: Order.Ascend, DESCEND: Order.Descend };

export const get = command({
  synopsis: '[flags] <key> [range_end]',
  examples: [
    ['confetctl get /web/ --prefix', 'print all keys below /web/, with their values'],
    ['confetctl get /web/a --print-value-only', 'print one value, as for a script'],
  ],
  flags: GET_FLAGS,
  async run(invocation, flags) {
    const request = getRequest(invocation.args.map(utf8), flags);
    const valueOnly = flags['print-value-only'];
    if (valueOnly && invocation.globals['write-out'] !== 'simple') {
      throw badArguments('print-value-only is only for `--write-out=simple`');
    }
    if (flags['count-only'] && invocation.globals['write-out'] !== 'fields')
      throw badArguments('--count-only is only for `--write-out=fields`');
    const printer = await invocation.printer(valueOnly);
    const client = await invocation.client();
    const response = await client.range(request);
    await invocation.print(printer.get(response));
    if (response.count === 0 && request.rangeEnd.length === 0 && request.revision === 0)
      await warnOfOtherSpelling(client, request.key, invocation.deps);
  },
});
