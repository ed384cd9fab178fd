import { flag } from '../../../../lib/flags/index.ts';
import { failure } from '../../../exit-error.ts';
import { command, keyArgument, type V2Invocation } from '../command.ts';
import { type KeyNode, type KeysResponse, keysRequest } from '../keys-api.ts';

export const get = command({
  synopsis: '[flags] <key>',
  flags: {
    sort: flag.boolean('accepted for etcdctl; only `ls` prints several keys'),
    quorum: flag.boolean('read the newest value, even if this member lags', { short: 'q' }),
  },
  async run(invocation, flags) {
    const response = await read(invocation, keyArgument(invocation), { recursive: false, ...flags });
    if (response.node.dir === true) throw failure(`${response.node.key ?? ''}: is a directory`);
    await invocation.print(response);
  },
});

export const ls = command({
  synopsis: '[flags] [directory]',
  flags: {
    recursive: flag.boolean('list everything below the directory', { short: 'r' }),
    p: flag.boolean('mark each directory with a trailing /'),
    sort: flag.boolean('sort by name'),
    quorum: flag.boolean('list the newest keys, even if this member lags', { short: 'q' }),
  },
  async run(invocation, flags) {
    const response = await read(invocation, invocation.args[0] ?? '/', flags);
    if (invocation.globals.output !== 'simple') return invocation.print(response);
    const { node } = response;
    const listed = node.dir === true ? (node.nodes ?? []) : [node];
    await invocation.deps.stdout(
      Buffer.from(listed.flatMap((child) => listingLines(child, flags.p)).join('')),
    );
  },
});

async function read(
  invocation: V2Invocation,
  key: string,
  { recursive, sort, quorum }: { recursive: boolean; sort: boolean; quorum: boolean },
): Promise<KeysResponse> {
  const query = { recursive: String(recursive), sorted: String(sort), quorum: String(quorum) };
  return await keysRequest(await invocation.client(), { method: 'GET', key, query });
}

function listingLines(node: KeyNode, markDirectories: boolean): string[] {
  const line = `${node.key ?? ''}${markDirectories && node.dir === true ? '/' : ''}\n`;
  return [line, ...(node.nodes ?? []).flatMap((child) => listingLines(child, markDirectories))];
}
