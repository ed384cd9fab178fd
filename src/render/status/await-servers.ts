import { createHash } from 'node:crypto';
import { cleanKey, type Mirror } from '../../backends/index.ts';
import { runInSlices, SliceBudget, type Sliced } from '../../lib/index.ts';
import { type Clock, sleep } from '../../lib/io/index.ts';
import { addressesInValue } from '../../lib/text/index.ts';
import type { Problem, RenderWaitResponse } from '../../proto/generated/render.ts';
import type { ReadinessRequest, Services } from '../../services/index.ts';
import type { FileSet } from '../desired/index.ts';
import type { Awaited } from '../reconcile/index.ts';
import { readersOf } from './drain.ts';
import { encodeProblem } from './encode.ts';

/** The pause between two observations is at least this long, and at least as long as the last one took. */
const POLL_MS = 100;
const KEYS_PER_SLICE = 200;

export interface AwaitServersDeps {
  readonly files: FileSet;
  readonly services: Services;
  readonly mirror: Pick<Mirror, 'get' | 'valueRevision'>;
  readonly clock: Clock;
  readonly stopping: AbortSignal;
}

/**
 * Continues the wait for a change, which has ended with `applied`, until the servers that the change has put into service
 * are up. Resolves with a warning for each load balancer at which they aren't by the deadline.
 */
export async function awaitServers(
  change: Pick<ReadinessRequest, 'since' | 'revision'> & { readonly keys: readonly string[] },
  applied: RenderWaitResponse,
  deadlineMs: number,
  { files, services, mirror, clock, stopping }: AwaitServersDeps,
): Promise<readonly Problem[]> {
  // A strict wait fails anyway in these cases, and the service may not have the servers.
  if (
    applied.timedOut ||
    applied.problems.length > 0 ||
    applied.notices.some(({ reason }) => reason?.caveat === 'unconfirmed')
  )
    return [];

  const written = new Set(applied.files.flatMap(({ dest }) => files.get(dest) ?? []));
  // A written file comes last, so that it is the one that stands for its service.
  const balancers = new Map(
    [...readersOf(change.keys, files), ...written].flatMap((file) => {
      const spec = file.resource.service;
      return spec !== undefined && services(spec).loadBalancer !== undefined
        ? [[spec.id, { spec, file }] as const]
        : [];
    }),
  );
  if (balancers.size === 0) return [];
  const keys = await runInSlices(describeKeys(change.keys, mirror), clock);

  const warnings: Problem[] = [];
  for (const { spec, file } of balancers.values()) {
    const { dest } = file;
    for (;;) {
      const startMs = clock.monotonicMs();
      const found = await services(spec).loadBalancer?.readiness({
        ...change,
        keys,
        hasWritten: written.has(file),
      });
      if (found === undefined || found.state === 'ready') break;
      const nowMs = clock.monotonicMs();
      if (found.state === 'unobservable' || nowMs >= deadlineMs || stopping.aborted) {
        const code = found.state === 'pending' ? 'ServerNotUp' : 'Unverified';
        warnings.push(
          encodeProblem(
            { subject: dest, reason: { code, service: spec.name, detail: found.detail } },
            { dest },
          ),
        );
        break;
      }
      await sleep(clock, Math.min(Math.max(POLL_MS, nowMs - startMs), deadlineMs - nowMs), stopping);
    }
  }
  return warnings;
}

/** As for a server that isn't up, the caveat tells a caller with more time to ask again. */
export function encodeAwaited({ file: { dest }, warning }: Awaited): Problem {
  const problem = encodeProblem({ subject: dest, reason: warning }, { dest });
  return { ...problem, reason: problem.reason && { ...problem.reason, caveat: 'unhealthy' } };
}

function* describeKeys(
  keys: readonly string[],
  mirror: AwaitServersDeps['mirror'],
): Sliced<ReadinessRequest['keys']> {
  const budget = new SliceBudget(KEYS_PER_SLICE);
  const described = [];
  for (const name of keys.map(cleanKey)) {
    const value = mirror.get(name)?.value ?? '';
    described.push({
      name,
      digest: createHash('sha256').update(value).digest('base64'),
      valueRevision: mirror.valueRevision(name),
      addresses: addressesInValue(value),
    });
    if (budget.consume(1, value.length)) yield;
  }
  return described;
}
