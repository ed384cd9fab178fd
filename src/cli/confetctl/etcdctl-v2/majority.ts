import { parseFlags, resolveSettings } from '../../../lib/flags/index.ts';
import { GLOBAL_FLAGS } from '../invocation/globals.ts';
import { findLostMajority, MAJORITY_ADVICE } from '../invocation/majority.ts';
import type { V2Invocation } from './command.ts';

/** Says on standard error if the cluster has no majority. The command's own error keeps etcdctl's form and exit code. */
export async function reportLostMajority({ globals, deps }: V2Invocation): Promise<void> {
  const { endpoints, 'ca-file': cacert, 'cert-file': cert, 'key-file': key } = globals;
  const defaults = resolveSettings(GLOBAL_FLAGS, parseFlags(GLOBAL_FLAGS, []), {
    env: {},
    envPrefixes: [],
  }).values;
  const cause = await findLostMajority({ globals: { ...defaults, endpoints, cacert, cert, key }, deps });
  if (cause !== undefined) await deps.stderr(`${[cause, ...MAJORITY_ADVICE].join('\n')}\n`);
}
