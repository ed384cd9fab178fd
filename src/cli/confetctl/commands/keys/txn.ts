import { flag, parseInteger } from '../../../../lib/flags/index.ts';
import {
  Compare,
  Compare_CompareTarget as CompareTarget,
  type RequestOp,
  Compare_CompareResult as Result,
  type TxnRequest,
  type TxnResponse,
} from '../../../../proto/generated/etcd_rpc.ts';
import type { ProposedKey } from '../../../../proto/generated/render.ts';
import { EXIT, ExitError } from '../../../exit-error.ts';
import { txnJson } from '../../../output/json.ts';
import { CHANGE_FLAGS, validateChangeFlags } from '../../change/flags.ts';
import { previousIn, submitChange } from '../../change/submit.ts';
import type { RangeSelector } from '../../invocation/arguments.ts';
import { badArguments, command, type Invocation } from '../../invocation/command.ts';
import { readLines } from '../../invocation/lines.ts';
import { goUnquote, parseTokens, tokenize } from '../../invocation/tokenize.ts';
import { refuseNeighbours } from '../../keys/neighbours.ts';
import type { RequestedChange } from '../../wait/change.ts';
import { DEL_FLAGS, delRequest } from './del.ts';
import { GET_FLAGS, getRequest } from './get.ts';
import { PUT_FLAGS, putRequest } from './put.ts';

export const txn = command({
  synopsis: '[-i]',
  description:
    'Reads three parts from standard input, each ended by an empty line: comparisons, requests to run if all are true, ' +
    'and requests to run otherwise. For example:\n' +
    '  val("/web/active") = "blue"\n\n  put /web/active green\n\n  get /web/active\n\n' +
    'Comparisons: ver, create, mod, val, lease; with =, !=, <, >. Requests: get, put, del, with their flags.\n\n' +
    'With --wait, nothing is stored if a value is invalid, or if the change would newly break a file. A prefix that matches a longer name is refused, as by `del --wait`.',
  flags: {
    interactive: flag.boolean('prompt for each part', { short: 'i' }),
    check: flag.boolean('with --check=false, --wait and --drain refuse neither a broken file nor a prefix', {
      default: true,
    }),
    ...CHANGE_FLAGS,
  },
  async run(invocation, { check, ...flags }, origins) {
    if (invocation.args.length !== 0) throw badArguments('txn command does not accept argument');
    validateChangeFlags(flags, origins);
    const printer = await invocation.printer();
    const lines = readLines(invocation.deps.stdin);
    const prompt = (text: string): Promise<void> =>
      flags.interactive ? invocation.print(`${text}\n`) : Promise.resolve();
    await prompt('compares:');
    const compare = (await readSection(lines)).map(parseCompare);
    await prompt('success requests (get, put, del):');
    const deletedPrefixes: Buffer[] = [];
    const success = await parseRequests(await readSection(lines), deletedPrefixes);
    await prompt('failure requests (get, put, del):');
    const failure = await parseRequests(await readSection(lines), deletedPrefixes);
    if (check && (flags.wait || flags.drain !== ''))
      for (const prefix of deletedPrefixes) await refuseNeighbours(await invocation.client(), prefix);
    const ops = [...success, ...failure];
    await submitChange(invocation, flags, origins, {
      puts: putsOf(ops),
      readPrevious: previousIn(invocation, rangesOf(ops)),
      hasTypedKeys: true,
      // Without the permission to read the deleted keys, the change can't be judged.
      validated: check
        ? () => proposedKeys(invocation, { compare, success, failure }).catch(() => [])
        : undefined,
      async store(client) {
        const response = await client.txn({ compare, success, failure });
        const change = changeOf(response.succeeded ? success : failure, response);
        return { change, text: printer.txn(response), json: txnJson(response) };
      },
    });
  },
});

/** What a transaction would write and delete if it ran now. */
async function proposedKeys(
  invocation: Invocation,
  { compare, success, failure }: TxnRequest,
): Promise<readonly ProposedKey[]> {
  const client = await invocation.client();
  const ops = compare.length === 0 || (await client.txn({ compare })).succeeded ? success : failure;
  const deleted = await previousIn(invocation, deletionsOf(ops))(0);
  const puts = putsOf(ops).filter(({ ignoreValue }) => !ignoreValue);
  return [...deleted.map(({ key }) => ({ key, value: undefined })), ...puts];
}

function putsOf(ops: readonly RequestOp[]) {
  return ops.flatMap(({ request }) => (request?.$case === 'requestPut' ? request.value : []));
}

function deletionsOf(ops: readonly RequestOp[]) {
  return ops.flatMap(({ request }) => (request?.$case === 'requestDeleteRange' ? request.value : []));
}

/** The keys that requests write or delete. */
function rangesOf(ops: readonly RequestOp[]): readonly RangeSelector[] {
  return ops.flatMap(({ request }) => {
    if (request?.$case === 'requestPut') return { key: request.value.key, rangeEnd: Buffer.alloc(0) };
    return request?.$case === 'requestDeleteRange' ? request.value : [];
  });
}

/** `ops` are the requests that have run. */
function changeOf(ops: readonly RequestOp[], { header, responses }: TxnResponse): RequestedChange {
  const written = putsOf(ops).map(({ key }) => key);
  const deletions = deletionsOf(ops);
  const counts = responses.flatMap(({ response }) =>
    response?.$case === 'responseDeleteRange' ? response.value.deleted : [],
  );
  const hasDeleted = counts.some((count) => count > 0);
  const revision = header?.revision ?? 0;
  return {
    revision,
    since: written.length > 0 || hasDeleted ? revision : undefined,
    written,
    ranges: deletions,
    unmatched: deletions.filter((_, index) => counts[index] === 0),
    deleted: deletions.some(({ rangeEnd }) => rangeEnd.length > 0)
      ? undefined
      : deletions.map(({ key }) => key),
  };
}

/** Reads lines up to the next empty line. */
async function readSection(lines: AsyncGenerator<string, void>): Promise<string[]> {
  const section: string[] = [];
  for (;;) {
    const next = await lines.next();
    if (next.done === true) throw new ExitError(EXIT.invalidInput, 'EOF');
    const line = next.value.trim();
    if (line === '') return section;
    section.push(line);
  }
}

/** Adds the key of each `del --prefix` to `deletedPrefixes`, because its request looks like that for any other range. */
function parseRequests(lines: readonly string[], deletedPrefixes: Buffer[]): Promise<RequestOp[]> {
  return Promise.all(lines.map((line) => parseRequest(line, deletedPrefixes)));
}

async function parseRequest(line: string, deletedPrefixes: Buffer[]): Promise<RequestOp> {
  const [verb = Buffer.alloc(0), ...words] = tokenize(line);
  if (words.length === 0) throw new ExitError(EXIT.invalidInput, `invalid txn compare request: ${line}`);
  switch (verb.toString('utf8')) {
    case 'put': {
      const { args, flags } = parseTokens(PUT_FLAGS, words);
      return { request: { $case: 'requestPut', value: await putRequest(args, flags, NO_INPUT) } };
    }
    case 'get': {
      const { args, flags } = parseTokens(GET_FLAGS, words);
      return { request: { $case: 'requestRange', value: getRequest(args, flags) } };
    }
    case 'del': {
      const { args, flags } = parseTokens(DEL_FLAGS, words);
      if (flags.prefix) deletedPrefixes.push(...args);
      return { request: { $case: 'requestDeleteRange', value: delRequest(args, flags) } };
    }
    default:
      throw new ExitError(EXIT.invalidInput, `invalid txn request: ${line} (expected get, put or del)`);
  }
}

/** A put can't read its value from standard input, because that holds the transaction itself. */
const NO_INPUT = (): Promise<Buffer> => Promise.resolve(Buffer.alloc(0));

const OPERATORS: Readonly<Record<string, Result>> = {
  '=': Result.Equal,
  '!=': Result.NotEqual,
  '<': Result.Less,
  '>': Result.Greater,
};

/** Parses a comparison such as `mod("key") > "0"`. Throws an error that quotes the line if it is malformed. */
export function parseCompare(line: string): Compare {
  const malformed = (reason = ''): ExitError =>
    new ExitError(EXIT.invalidInput, `malformed comparison: ${line}${reason === '' ? '' : ` (${reason})`}`);
  const [match, target, quotedKey = '', operator = '', quotedValue = ''] = COMPARISON.exec(line) ?? [];
  if (match === undefined) throw malformed('expected target("key") operator "value"');
  const key = goUnquote(quotedKey);
  const value = goUnquote(quotedValue);
  if (key === undefined || value === undefined) throw malformed('invalid escape sequence in a quoted string');
  const result = Object.hasOwn(OPERATORS, operator) ? OPERATORS[operator] : undefined;
  if (result === undefined) throw malformed(`unknown operator ${operator}: expected =, !=, < or >`);
  const number = (): number => {
    const parsed = parseInteger(value.toString('utf8'));
    if (parsed === undefined) throw new ExitError(EXIT.invalidInput, `invalid txn compare request: ${line}`);
    return parsed;
  };
  const build = (kind: CompareTarget, targetUnion: Compare['targetUnion']): Compare =>
    Compare.fromPartial({ result, target: kind, key, targetUnion });
  switch (target) {
    case 'ver':
    case 'version':
      return build(CompareTarget.Version, { $case: 'version', value: number() });
    case 'c':
    case 'create':
      return build(CompareTarget.Create, { $case: 'createRevision', value: number() });
    case 'm':
    case 'mod':
      return build(CompareTarget.Mod, { $case: 'modRevision', value: number() });
    case 'val':
    case 'value':
      return build(CompareTarget.Value, { $case: 'value', value });
    case 'lease': {
      const hex = value.toString('utf8');
      if (!/^[0-9a-f]{1,16}$/i.test(hex)) throw malformed('expected a lease ID in hex');
      return build(CompareTarget.Lease, { $case: 'lease', value: BigInt.asIntN(64, BigInt(`0x${hex}`)) });
    }
    default:
      throw malformed(`unknown target ${target}`);
  }
}

/** A Go string literal. */
const QUOTED = '("(?:[^"\\\\]|\\\\.)*"|`[^`]*`)';
const COMPARISON = new RegExp(`^([^(]*)\\(\\s*${QUOTED}\\)\\s+(\\S+)\\s+${QUOTED}`);
