import type { SourceDeps } from '../../../src/backends/registry.js';
import { silentLog } from '../../../src/lib/io/log.js';
import { NodeClock } from '../../../src/lib/node/clock.js';
import { NodeRandom } from '../../../src/lib/node/random.js';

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
