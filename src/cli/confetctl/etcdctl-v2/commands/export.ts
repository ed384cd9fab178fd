import { isReservedKey } from '../../../../lib/index.ts';
import { plural } from '../../../../lib/text/index.ts';
import { printKeysFile } from '../../keys/keys-file.ts';
import { command } from '../command.ts';
import { badArguments } from '../errors.ts';
import { keysRequest } from '../keys-api.ts';

export const exportKeys = command({
  synopsis: '[directory]',
  description:
    'Prints the keys under a directory as YAML; with -o json, as JSON. `confetctl apply` stores them in confetd.\n' +
    'Keys with a TTL are skipped. The v2 API lists no name that begins with "_": export such a directory by its name.',
  async run(invocation) {
    const { args, deps, globals } = invocation;
    if (args.length > 1) throw badArguments('export takes one directory');
    const query = { recursive: 'true', sorted: 'true', quorum: 'true' };
    const root = await keysRequest(await invocation.client(), { method: 'GET', key: args[0] ?? '/', query });
    const keys = new Map<string, string>();
    let expiring = 0;
    const pending = [{ node: root.node, isInExpiringDirectory: false }];
    for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
      const { key = '', value = '', dir, nodes = [], expiration } = next.node;
      const expires = next.isInExpiringDirectory || expiration !== undefined;
      for (const node of nodes.toReversed()) pending.push({ node, isInExpiringDirectory: expires });
      if (dir === true || isReservedKey(key)) continue;
      if (expires) expiring++;
      else keys.set(key, value);
    }
    if (expiring > 0) await deps.stderr(`skipped ${plural(expiring, 'key')} with a TTL\n`);
    await printKeysFile(deps, keys, globals.output === 'json' ? 'json' : 'yaml');
  },
});
