import { type Clock, sleep } from '../../lib/io/index.js';
import type { FleetAnswer } from './records.js';
import type { ProgressHandler } from './responder.js';

/** How long a host may need to start its service after confetd, or to stop confetd after the service. */
const GRACE_MS = 10_000;
const POLL_MS = 500;

/**
 * Adapts a handler to a host with `--ephemeral`. Such a host runs without its service for a moment when it comes, and again
 * when it goes, which would fail every strict command during a rolling update of pods. So the host delays that answer. If
 * the service starts meanwhile, the answer is a success. If confetd stops, there is none, and the caller treats the host like
 * any that has stopped or left.
 */
export function withServiceGrace<Kind extends 'wait' | 'drain'>(
  handler: ProgressHandler<Kind>,
  clock: Clock,
): ProgressHandler<Kind> {
  return async (request, revision, signal, progress) => {
    let answer = await handler(request, revision, signal, progress);
    const deadlineMs = clock.monotonicMs() + GRACE_MS;
    while (request.strict && answer && hasStoppedService(answer) && clock.monotonicMs() < deadlineMs) {
      await sleep(clock, POLL_MS, signal);
      answer = signal.aborted ? undefined : await handler(request, revision, signal, progress);
    }
    return answer;
  };
}

function hasStoppedService(answer: FleetAnswer<'wait' | 'drain'>): boolean {
  if ('applied' in answer && answer.applied !== undefined) return hasStoppedService(answer.applied);
  return 'warnings' in answer && (answer.warnings ?? []).some(({ reason }) => reason.code === 'NotRunning');
}
