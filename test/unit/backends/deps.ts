import type { SourceDeps } from '../../../src/backends/registry.ts';
import { silentLog } from '../../../src/lib/io/log.ts';
import { NodeClock } from '../../../src/lib/node/clock.ts';
import { NodeRandom } from '../../../src/lib/node/random.ts';

/** The deps for opening a backend that is reached over the network. */
export const deps: SourceDeps = {
  clock: new NodeClock(),
  random: new NodeRandom(),
  log: silentLog,
  env: {},
  watch: async () => ({ close: async () => undefined }),
  embedded: () => {
    throw new Error('there is no member');
  },
};
