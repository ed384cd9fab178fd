import { flag } from '../../../../lib/flags/index.ts';
import { readWholeValue } from '../../invocation/lines.ts';
import type { RequestParameters } from '../client.ts';
import { command, keyArgument, type V2Command, type V2Invocation } from '../command.ts';
import { badArguments } from '../errors.ts';
import { type KeysRequest, keysRequest } from '../keys-api.ts';

const TTL_FLAG = {
  ttl: flag.integer('seconds until it expires; 0 means never'),
};

export const set = command({
  synopsis: '[flags] <key> [value]',
  description:
    'Without <value>, it is read from standard input. A value that looks like a flag must follow --.',
  flags: {
    ...TTL_FLAG,
    'swap-with-value': flag.string('store only if this is the current value'),
    'swap-with-index': flag.integer('store only if this is the current modified index', { min: 0 }),
  },
  run(invocation, { ttl, 'swap-with-value': value, 'swap-with-index': index }) {
    const query = { prevValue: conditionParameter(value), prevIndex: conditionParameter(index) };
    return store(invocation, ttl, { query });
  },
});

export const mk = command({
  synopsis: '[flags] <key> [value]',
  description: 'Fails if the key exists. Without <value>, it is read from standard input.',
  flags: {
    'in-order': flag.boolean('create a key in the directory <key>, with a name that sorts after all others'),
    ...TTL_FLAG,
  },
  run: (invocation, { ttl, 'in-order': inOrder }) =>
    store(
      invocation,
      ttl,
      inOrder ? { method: 'POST' } : { query: { prevExist: 'false' }, atMostOnce: true },
    ),
});

export const update = command({
  synopsis: '[flags] <key> [value]',
  description: "Fails if the key doesn't exist. Without <value>, it is read from standard input.",
  flags: TTL_FLAG,
  run: (invocation, { ttl }) => store(invocation, ttl, { query: { prevExist: 'true' } }),
});

/** Stores the value that the second argument or standard input holds, and prints the response. */
async function store(invocation: V2Invocation, ttl: number, request: Partial<KeysRequest>): Promise<void> {
  const key = keyArgument(invocation);
  const [, argument] = invocation.args;
  const value = argument ?? (await readWholeValue(invocation.deps.stdin));
  if (argument === undefined && value.length === 0) throw badArguments('value required');
  const form = { value, ttl: ttlField(ttl) };
  const client = await invocation.client();
  await invocation.print(await keysRequest(client, { method: 'PUT', key, form, ...request }));
}

export const mkdir = directoryCommand('false', 'Fails if there is a key or a directory of that name.');
export const setdir = directoryCommand(undefined, 'Fails if the directory exists.');
export const updatedir = directoryCommand('true', 'Without --ttl, it no longer expires.');

function directoryCommand(prevExist: string | undefined, description: string): V2Command {
  return command({
    synopsis: '[flags] <directory>',
    description,
    flags: TTL_FLAG,
    async run(invocation, flags) {
      const key = keyArgument(invocation);
      const response = await keysRequest(await invocation.client(), {
        method: 'PUT',
        key,
        query: { dir: 'true', prevExist },
        form: { ttl: ttlField(flags.ttl) },
        atMostOnce: prevExist === 'false',
      });
      if (invocation.globals.output !== 'simple') await invocation.print(response);
    },
  });
}

export const rm = command({
  synopsis: '[flags] <key>',
  flags: {
    dir: flag.boolean('also delete an empty directory'),
    recursive: flag.boolean('also delete a directory and everything in it', { short: 'r' }),
    'with-value': flag.string('delete only if this is the current value'),
    'with-index': flag.integer('delete only if this is the current modified index', { min: 0 }),
  },
  run: (invocation, flags) =>
    remove(invocation, {
      prevValue: conditionParameter(flags['with-value']),
      prevIndex: conditionParameter(flags['with-index']),
      dir: flags.dir ? 'true' : undefined,
      recursive: flags.recursive ? 'true' : undefined,
    }),
});

export const rmdir = command({
  synopsis: '<directory>',
  description: 'Also deletes a key, as in etcdctl.',
  run: (invocation) => remove(invocation, { dir: 'true' }),
});

async function remove(invocation: V2Invocation, query: RequestParameters): Promise<void> {
  const key = keyArgument(invocation);
  const client = await invocation.client();
  const response = await keysRequest(client, { method: 'DELETE', key, query, atMostOnce: true });
  if (response.node.dir !== true || invocation.globals.output !== 'simple') await invocation.print(response);
}

/** Converts --ttl to its form field, which is omitted if there is no TTL. */
function ttlField(ttl: number): string | undefined {
  return ttl > 0 ? String(ttl) : undefined;
}

/** Converts a compare-and-swap flag to its query parameter, which is omitted if the flag isn't set. */
function conditionParameter(flag: string | number): string | undefined {
  return flag === '' || flag === 0 ? undefined : String(flag);
}
