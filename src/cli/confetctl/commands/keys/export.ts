import { cleanKey } from '../../../../backends/index.ts';
import { TEMPLATES_DIRECTORY } from '../../../../lib/index.ts';
import { byteText, plural } from '../../../../lib/text/index.ts';
import { textOrJson } from '../../../output/printer.ts';
import { badArguments, command } from '../../invocation/command.ts';
import { dataRangesUnder, explainPrefixDenial, readPages } from '../../keys/bulk.ts';
import { printKeysFile } from '../../keys/keys-file.ts';

export const exportKeys = command({
  synopsis: '[PREFIX]',
  description:
    'The output is YAML, or JSON with -w json, and `confetctl apply` reads both. Keys with a lease, stored templates and the keys below /_confetd are left out. To export the v2 keys of an etcd, set ETCDCTL_API=2.',
  examples: [['confetctl export /web > keys.yaml', 'save the keys below /web']],
  async run(invocation) {
    const { args, deps, globals } = invocation;
    if (args.length > 1) throw badArguments('export takes one prefix');
    const format = textOrJson(globals['write-out'], 'yaml', 'json' as const);
    const [prefix = ''] = args;
    const client = await invocation.client();
    const keys = new Map<string, string>();
    let leased = 0;
    await readPages(client, dataRangesUnder(prefix), {}, ({ pairs }) => {
      for (const { key, value, lease } of pairs) {
        // `apply` refuses other spellings of a template's key too.
        if (`${cleanKey(byteText(key))}/`.startsWith(TEMPLATES_DIRECTORY)) continue;
        if (lease === 0n) keys.set(byteText(key), byteText(value));
        else leased++;
      }
    }).catch((error: unknown) => {
      throw explainPrefixDenial(prefix, error);
    });
    if (keys.size + leased === 0)
      await deps.stderr('no keys found; to export the v2 keys of an etcd, set ETCDCTL_API=2\n');
    if (leased > 0) await deps.stderr(`skipped ${plural(leased, 'leased key')}\n`);
    await printKeysFile(deps, keys, format);
  },
});
