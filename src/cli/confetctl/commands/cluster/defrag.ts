import { formatDuration, messageOf } from '../../../../lib/index.ts';
import { failure } from '../../../exit-error.ts';
import { command } from '../../invocation/command.ts';
import { CLUSTER_FLAG, targetEndpoints } from './endpoint.ts';

export const defrag = command({
  synopsis: '[--cluster]',
  description: 'Members serve requests meanwhile. Large ones need a longer --command-timeout.',
  flags: CLUSTER_FLAG,
  async run(invocation, flags) {
    const endpoints = await targetEndpoints(invocation, flags.cluster);
    const client = await invocation.createClient(endpoints);
    const { clock } = invocation.deps;
    let failed = false;
    for (const endpoint of endpoints) {
      const startMs = clock.monotonicMs();
      const took = () => formatDuration(clock.monotonicMs() - startMs);
      try {
        await client.defragment(endpoint);
        await invocation.print(`Finished defragmenting etcd member[${endpoint}]. took ${took()}\n`);
      } catch (error) {
        failed = true;
        const reason = messageOf(error);
        await invocation.deps.stderr(
          `Failed to defragment etcd member[${endpoint}]. took ${took()}. (${reason})\n`,
        );
      }
    }
    if (failed) throw failure();
  },
});
