import { flag } from '../../../../lib/flags/index.ts';
import { messageOf } from '../../../../lib/index.ts';
import { sleep } from '../../../../lib/io/index.ts';
import { fieldsOf, parseJson } from '../../../../lib/text/index.ts';
import { ExitError } from '../../../exit-error.ts';
import type { V2Client } from '../client.ts';
import { command } from '../command.ts';
import { EXIT } from '../errors.ts';
import { listMembers, type V2Member } from '../members-api.ts';

export const clusterHealth = command({
  synopsis: '[flags]',
  flags: {
    forever: flag.boolean('repeat until interrupted, with pauses of 10s', { short: 'f' }),
  },
  async run(invocation, { forever }) {
    const { deps } = invocation;
    const print = (text: string): Promise<void> => deps.stdout(text);
    const client = await invocation.clientWithoutSync();
    const members = await listMembers(client).catch(async (error: unknown) => {
      await print('cluster may be unhealthy: failed to list members\n');
      throw error;
    });
    if (forever) deps.onClosedOutput?.('end');
    const interrupted = forever ? deps.interruptSignal() : undefined;
    for (;;) {
      let healthy = 0;
      for (const member of members) {
        if (await checkMember(client, member, print)) healthy++;
      }
      const state = healthy === members.length ? 'healthy' : healthy === 0 ? 'unavailable' : 'degraded';
      await print(`cluster is ${state}\n`);
      if (interrupted === undefined) {
        if (state === 'healthy') return;
        throw new ExitError(EXIT.unhealthy, '');
      }
      await print('\nnext check after 10 second...\n\n');
      await sleep(deps.clock, 10_000, interrupted);
      if (interrupted.aborted) return;
    }
  },
});

/** Tries a member's client URLs in order until one responds, and prints the result. */
async function checkMember(
  client: V2Client,
  { id, clientURLs }: V2Member,
  print: (text: string) => Promise<void>,
): Promise<boolean> {
  if (clientURLs.length === 0) {
    await print(`member ${id} is unreachable: no available published client urls\n`);
    return false;
  }
  for (const url of clientURLs) {
    try {
      const { health } = fieldsOf(parseJson(await client.read(`${url}/health`)));
      const healthy = String(health) === 'true';
      const result = healthy ? 'healthy' : 'unhealthy';
      await print(`member ${id} is ${result}: got ${result} result from ${url}\n`);
      return healthy;
    } catch (error) {
      await print(
        `failed to check the health of member ${id} on ${url}: Get "${url}/health": ${messageOf(error)}\n`,
      );
    }
  }
  await print(`member ${id} is unreachable: [${clientURLs.join(' ')}] are all unreachable\n`);
  return false;
}
