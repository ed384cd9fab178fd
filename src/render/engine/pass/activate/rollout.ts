import { unlessAborted } from '../../../../lib/io/index.js';
import type { Rollout } from '../../../confdir/index.js';
import { type Reason, reasonOf, type Warning } from '../../core/reasons.js';
import type { Work } from '../../schedule/reload-group.js';
import { describeReason } from '../../status/messages.js';
import type { Target } from '../../target/target.js';
import type { PassContext } from '../context.js';
import { renderAgain } from '../draft.js';
import { countEntries } from '../guard.js';
import { isProposal, leave, type Proposal } from '../propose.js';
import { isObstacle, type PassResult, type Result } from '../result.js';
import { withRetainedKeys } from '../retained-keys.js';
import type { Reader } from './reader.js';
import { isRestored, refusalReason, serviceWarning } from './refusals.js';

/** Time until the files are replaced, apart from their checks. */
const PREPARE_MS = 30_000;

/** What happens in a pass for which this host may need its turn. */
export interface Turn {
  readonly proposed: readonly (Proposal | Result)[];
  /**
   * Whether it is too late to replace the files, because this host hung. Another host may have its turn before the service
   * has taken them.
   */
  isLate(): boolean;
  /** Called when the pass has ended. */
  end(done: PassResult): void;
}

/** In a rollout, the keys stay as they are during a pass: the others are asked about exactly those. */
export function withKeysOfTurn({ members }: Work, context: PassContext): PassContext {
  const hasRollout = members.some(({ resource }) => resource.rollout !== undefined);
  if (!hasRollout) return context;
  return {
    ...context,
    mirror: context.mirror.clone(),
    retention: { outages: context.retention?.outages ?? [] },
  };
}

/**
 * Asks for this host's turn if other hosts change the same service one after another. Until it has it, its files stay as
 * they are.
 */
export async function takeTurn(
  reader: Reader,
  proposed: readonly (Proposal | Result)[],
  { members }: Work,
  context: PassContext,
): Promise<Turn> {
  const {
    deps: { slots, clock },
    mirror,
    stopping,
  } = context;
  const rollout = members.find(({ resource }) => resource.rollout !== undefined)?.resource.rollout;
  if (rollout === undefined || slots === undefined) return { proposed, isLate: () => false, end: () => {} };
  const proposals = proposed.filter(isProposal);
  // A service that has no files yet can't be harmed by its first ones.
  const isInUse =
    members.some(({ state }) => state.applied !== undefined) ||
    proposals.some(({ look }) => look.now !== undefined);
  const changes = isInUse ? proposals : [];
  // Changes of an earlier turn, in which confetd has ended before the service had taken them.
  const resumed = members.filter(({ state }) => state.swap !== undefined);
  const endWith =
    (changed: readonly Target[]) =>
    ({ results }: PassResult): void => {
      const own = results.filter(({ target }) => changed.includes(target));
      // The next start of confetd goes on with this turn.
      const isCutOff = own.some(
        ({ status, target }) => status === 'stopped' && target.state.swap !== undefined,
      );
      // At the start of confetd, a service takes its files before there are keys, so there is no result.
      const unreported = resumed.filter((target) => !own.some((one) => one.target === target));
      const failure = failureIn(own, unreported);
      if (changed.length > 0 && !isCutOff) void slots.release(rollout.name, failure);
    };
  if (changes.length === 0) return { proposed, isLate: () => false, end: endWith(resumed) };
  const prepareMs = PREPARE_MS + Math.max(...members.map(({ resource }) => resource.checkTimeoutMs));
  const untilMs = clock.monotonicMs() + prepareMs;
  const subtrees = [...new Set(changes.flatMap(({ target }) => target.resource.subtrees))];
  const asked = slots.acquire({
    rollout: rollout.name,
    revision: Math.max(...changes.map(newestChange)),
    observedRevision: mirror.revision,
    watchedSince: mirror.since,
    subtrees,
    keyCount: countEntries(mirror, { subtrees }, Number.POSITIVE_INFINITY),
    hasKeyChange: changes.some((one) => newestChange(one) > (one.target.state.applied?.revision ?? 0)),
    parallel: rollout.parallel,
    limitMs: prepareMs + changeMs(reader, rollout, members),
  });
  const admission = await unlessAborted(asked, stopping);
  // A renderer that is stopping changes no file, so it doesn't wait for an answer.
  if (admission === undefined || admission.status === 'granted')
    return {
      proposed: await numbered(proposed, admission?.revision ?? 0, context),
      isLate: () => clock.monotonicMs() > untilMs,
      end: endWith([...resumed, ...changes.map(({ target }) => target)]),
    };
  const { retryMs: postponedMs } = admission;
  const status = admission.status === 'pending' ? 'postponed' : 'held';
  const reason: Reason =
    admission.status === 'pending'
      ? { code: 'RolloutWait', rollout: rollout.name, detail: admission.reason }
      : admission.reason;
  const left = proposed.map((one) => (isProposal(one) ? leave(one, status, { reason, postponedMs }) : one));
  return { proposed: left, isLate: () => false, end: endWith(resumed) };
}

/** Renders the same keys under the revision of the rollout, so that templates which print it do the same on all hosts. */
function numbered(
  proposed: readonly (Proposal | Result)[],
  revision: number,
  context: PassContext,
): Promise<readonly (Proposal | Result)[]> {
  const newest = context.mirror.revision;
  return Promise.all(
    proposed.map(async (one) => {
      // A file that is only restored keeps the number that it had.
      if (!isProposal(one) || one.draft.content === undefined || one.draft.stamp.revision !== newest)
        return one;
      if (revision === 0 || revision >= newest) return one;
      try {
        const stamp = { ...one.draft.stamp, revision };
        return { ...one, draft: await renderAgain(one.target, stamp, withRetainedKeys(one.target, context)) };
      } catch (error) {
        return leave(one, 'failed', { reason: reasonOf(error) });
      }
    }),
  );
}

/**
 * The revision of the newest change of a key that the file was made from. If a key was deleted before confetd was started,
 * that isn't known.
 */
function newestChange({ due, target }: Proposal): number {
  const keys = [...(due.cause?.keys ?? []), ...(target.history.cause?.keys ?? [])];
  return Math.max(target.dependencies?.newest ?? 0, ...keys.map(({ revision }) => revision));
}

/** A service may have to take two configurations: the new one, and then the previous one. */
function changeMs({ spec }: Reader, { healthyForMs }: Rollout, members: readonly Target[]): number {
  const verifyMs = Math.max(...members.map(({ resource }) => resource.verifyTimeoutMs));
  const takeMs = spec.reloadTimeoutMs + spec.proofTimeoutMs + 2 * (spec.probe?.timeoutMs ?? 0);
  return verifyMs + 2 * takeMs + healthyForMs;
}

/**
 * See {@link RolloutSlots.release}. A pass that was interrupted says nothing about the change. An unverified change
 * stays in place, but halts the rollout: nothing shows that it is safe for the other hosts.
 */
function failureIn(results: readonly Result[], unreported: readonly Target[]): string | undefined {
  const text = ({ resource: { dest } }: Target, reason: Reason | Warning): string =>
    `${dest}: ${describeReason(reason, dest)}`;
  const restored = unreported.find(isRestored);
  if (restored !== undefined) return text(restored, refusalReason(restored));
  const failed = results.find(({ status }) => status === 'failed' || status === 'refused');
  if (failed?.reason !== undefined) return text(failed.target, failed.reason);
  if (results.some(isObstacle)) return undefined;
  for (const target of [...results.map((result) => result.target), ...unreported]) {
    const warning = serviceWarning(target);
    // If its swap is still recorded, confetd is stopping, and the next start runs the proof.
    if (warning?.code === 'Unverified' && target.state.swap === undefined) return text(target, warning);
  }
  return '';
}
