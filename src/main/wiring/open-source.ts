import { ConfetdError } from '../../lib/index.js';
import type { Clock } from '../../lib/io/index.js';
import { silentLog } from '../../lib/io/index.js';
import { NodeClock, NodeRandom } from '../../lib/node/index.js';
import type { Source, SourceSpec } from '../../render/backends/index.js';
import { openSource, type SourcePorts } from '../../render/backends/index.js';
import { watchPaths } from '../../render/confdir/index.js';

/** Opens the source of a one-shot command, which has no member of its own. */
export function openForCommand(
  spec: SourceSpec,
  env: SourcePorts['env'],
  clock: Clock = new NodeClock(),
): Promise<Source> {
  const embedded = (): never => {
    throw new ConfetdError('internal', 'this command has no member of its own');
  };
  const watch: SourcePorts['watch'] = (paths, tell) => watchPaths(paths, { clock, ...tell });
  return openSource(spec, { clock, random: new NodeRandom(), log: silentLog, env, watch, embedded });
}
