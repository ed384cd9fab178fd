import { type Clock, sleep } from '../../lib/io/index.ts';
import type { FleetAnswer } from './records.ts';
import type { ProgressHandler } from './responder.ts';

/** How long a host may need to start its service after confetd, or to stop confetd after the service. */
const GRACE_MS = 10_000;
const POLL_MS = 500;

/**
 * Adapts a handler to a host with `--ephemeral`. Such a host runs without its service for a moment when it comes, and again
 * when it goes, which would fail commands during a rolling update of pods: strict ones, and all if the stop looks like a
 * crash, as HAProxy's does. So the host delays that answer. If the service starts meanwhile, the answer is a success. If
 * confetd stops, there is none, and the caller treats the host like any that has stopped or left.
 */
export function withServiceGrace<Kind extends 'wait' | 'drain'>(
  handler: ProgressHandler<Kind>,
  clock: Clock,
): ProgressHandler<Kind> {
  return async (request, revision, signal, progress) => {
    let answer = await handler(request, revision, signal, progress);
    const deadlineMs = clock.monotonicMs() + GRACE_MS;
    while (answer && failsWhileDown(answer, request.strict === true) && clock.monotonicMs() < deadlineMs) {
      await sleep(clock, POLL_MS, signal);
      answer = signal.aborted ? undefined : await handler(request, revision, signal, progress);
    }
    return answer;
  };
}

/** Whether an answer may fail the command, and names a service that is down. */
function failsWhileDown(answer: FleetAnswer<'wait' | 'drain'>, isStrict: boolean): boolean {
  if ('applied' in answer && answer.applied !== undefined) return failsWhileDown(answer.applied, isStrict);
  const problems = ('problems' in answer && answer.problems) || [];
  const warnings = ('warnings' in answer && answer.warnings) || [];
  return (
    (isStrict || problems.length > 0) &&
    [...problems, ...warnings].some(
      ({ reason }) => reason.code === 'NotRunning' || reason.code === 'ServiceCrashed',
    )
  );
}
