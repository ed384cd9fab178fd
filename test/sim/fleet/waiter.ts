import { askHosts } from '../../../src/fleet/requests/ask.ts';
import { messageOf } from '../../../src/lib/errors.ts';
import type { WaitCheck } from '../check/wait-check.ts';
import { ProcessClock } from '../process-clock.ts';
import type { World } from '../world.ts';
import { ClusterApi } from './api.ts';
import type { RenderingHost } from './host.ts';

const TIMEOUT_MS = 60_000;

/** Does what `confetctl --wait` does after its write. Returns whether that is a success. */
export async function waitForHosts(
  world: World,
  check: WaitCheck,
  hosts: readonly RenderingHost[],
  { revision, keys }: { readonly revision: number; readonly keys: readonly string[] },
): Promise<boolean> {
  const [clock, random] = [new ProcessClock(world.clock), world.fork()];
  const deps = { api: new ClusterApi(world, clock, random), clock, random };
  const request = { hosts: '', revision, change: { keys: [...keys], since: revision } };
  const before = hosts.map(({ reporter }) => (reporter?.reportedAs ? reporter : undefined));
  const goneBefore = hosts.map(({ leftAs }) => leftAs);
  const startsBefore = hosts.map(({ starts }) => starts);
  const replies = await askHosts('wait', request, { timeoutMs: TIMEOUT_MS, members: [] }, deps).catch(
    (error: unknown) =>
      world.trace.add('ops', `the wait for revision ${revision} fails: ${messageOf(error)}`),
  );
  clock.die();
  if (replies === undefined) return false;
  const reporting = hosts.flatMap(
    ({ reporter }, at) => (reporter === before[at] && reporter?.reportedAs) || [],
  );
  const gone = hosts.flatMap(({ starts }, at) => (starts === startsBefore[at] && goneBefore[at]) || []);
  const isSuccess = check.ended(revision, replies, reporting, gone);
  const states = [
    ...replies.answered.map(({ name, answer }) => `${name} ${answer.state}`),
    ...replies.silent.map(({ name, presence }) => `${name} silent and ${presence}`),
    ...replies.uncounted.map(({ name, why }) => `${name} ${why}`),
  ];
  world.trace.add('ops', `the wait for revision ${revision} ends: ${states.join(', ')}`);
  return isSuccess;
}
