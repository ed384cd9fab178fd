import { byteText, plural } from '../../../../lib/text/index.js';
import { textOrJson } from '../../../output/printer.js';
import { badArguments, command } from '../../invocation/command.js';
import { explainPrefixDenial, rangesUnder, readRanges } from '../../keys/bulk.js';
import { printKeysFile } from '../../keys/keys-file.js';

export const exportKeys = command({
  synopsis: '[PREFIX]',
  description:
    'The output is YAML, or JSON with -w json, and `confetctl apply` reads both. Keys with a lease, and those below /_confetd, are left out. To export the v2 keys of an etcd, set ETCDCTL_API=2.',
  examples: [['confetctl export /web > keys.yaml', 'save the keys below /web']],
  async run(invocation) {
    const { args, deps, globals } = invocation;
    if (args.length > 1) throw badArguments('export takes one prefix');
    const format = textOrJson(globals['write-out'], 'yaml', 'json' as const);
    const [prefix = ''] = args;
    const client = await invocation.client();
    const { pairs } = await readRanges(client, rangesUnder(prefix)).catch((error: unknown) => {
      throw explainPrefixDenial(prefix, error);
    });
    const permanent = pairs.filter(({ lease }) => lease === 0n);
    if (pairs.length === 0)
      await deps.stderr('no keys found; to export the v2 keys of an etcd, set ETCDCTL_API=2\n');
    if (permanent.length < pairs.length)
      await deps.stderr(`skipped ${plural(pairs.length - permanent.length, 'leased key')}\n`);
    await printKeysFile(
      deps,
      new Map(permanent.map(({ key, value }) => [byteText(key), byteText(value)])),
      format,
    );
  },
});
