import { flag } from '../../../lib/flags/index.js';
import type { RequestOp } from '../../../proto/generated/etcd_rpc.js';
import { EXIT, ExitError } from '../../exit-error.js';
import { compareOf } from '../cluster/compare.js';
import { badArguments, command } from '../command.js';
import { ANY_KEY } from '../files/renderer.js';
import { linesOf } from '../lines.js';
import { parseWords, wordsOf } from '../tokenize.js';
import { DEL_FLAGS, delRequest } from './del.js';
import { GET_FLAGS, getRequest } from './get.js';
import { PUT_FLAGS, putRequest } from './put.js';
import { checkWait, WAIT_FLAGS, waitIfAsked } from './wait-flags.js';

export const txn = command({
  synopsis: '[-i]',
  description:
    'Reads three parts from standard input, each ended by an empty line: comparisons, requests to run if all are true,\n' +
    'and requests to run otherwise. For example:\n' +
    '  mod("key1") > "0"\n\n  put key1 "overwrote key1"\n\n  put key1 "created key1"\n\n' +
    'Comparisons: ver, create, mod, val, lease; with =, !=, <, >. Requests: get, put, del, with their flags.',
  flags: {
    interactive: flag.boolean('prompt for each part', { short: 'i' }),
    ...WAIT_FLAGS,
  },
  async run(invocation, flags) {
    if (invocation.args.length !== 0) throw badArguments('txn command does not accept argument');
    checkWait(flags);
    const printer = await invocation.printer();
    const lines = linesOf(invocation.ports.stdin);
    const prompt = (text: string): Promise<void> =>
      flags.interactive ? invocation.print(`${text}\n`) : Promise.resolve();
    await prompt('compares:');
    const compare = (await part(lines)).map(compareOf);
    await prompt('success requests (get, put, del):');
    const success = await requests(await part(lines));
    await prompt('failure requests (get, put, del):');
    const failure = await requests(await part(lines));
    const client = await invocation.client();
    const response = await client.txn({ compare, success, failure });
    await invocation.print(printer.txn(response));
    await waitIfAsked(invocation, flags, response.header?.revision ?? 0, ANY_KEY);
  },
});

/** Reads lines up to the next empty line. */
async function part(lines: AsyncGenerator<string, void>): Promise<string[]> {
  const found: string[] = [];
  for (;;) {
    const next = await lines.next();
    if (next.done === true) throw new ExitError(EXIT.invalidInput, 'EOF');
    const line = next.value.trim();
    if (line === '') return found;
    found.push(line);
  }
}

function requests(lines: readonly string[]): Promise<RequestOp[]> {
  return Promise.all(lines.map(requestOf));
}

async function requestOf(line: string): Promise<RequestOp> {
  const [verb = Buffer.alloc(0), ...words] = wordsOf(line);
  if (words.length === 0) throw new ExitError(EXIT.invalidInput, `invalid txn compare request: ${line}`);
  switch (verb.toString('utf8')) {
    case 'put': {
      const { args, flags } = parseWords(PUT_FLAGS, words);
      return { request: { $case: 'requestPut', value: await putRequest(args, flags, NO_INPUT) } };
    }
    case 'get': {
      const { args, flags } = parseWords(GET_FLAGS, words);
      return { request: { $case: 'requestRange', value: getRequest(args, flags) } };
    }
    case 'del': {
      const { args, flags } = parseWords(DEL_FLAGS, words);
      return { request: { $case: 'requestDeleteRange', value: delRequest(args, flags) } };
    }
    default:
      throw new ExitError(EXIT.invalidInput, `invalid txn request: ${line} (expected get, put or del)`);
  }
}

/** A put can't read its value from standard input, because that holds the transaction itself. */
const NO_INPUT = (): Promise<Buffer> => Promise.resolve(Buffer.alloc(0));
