// The steps of `put`, `del`, `txn`, `apply` and `rollback`. Only those that the flags ask for load their modules.

import type { Client } from '../../../client/index.ts';
import type { Strictness } from '../../../grading/index.ts';
import { codeOf, messageOf } from '../../../lib/index.ts';
import type { GoJsonObject } from '../../../lib/text/index.ts';
import type { Compare } from '../../../proto/generated/etcd_rpc.ts';
import type { ProposedKey } from '../../../proto/generated/render.ts';
import type { Turn } from '../../../proto/index.ts';
import { ExitError, exitCodeOf, failure } from '../../exit-error.ts';
import type { Output } from '../../output/printer.ts';
import { goQuote } from '../../output/text.ts';
import { endpointHost, hostAt } from '../hosts/endpoint.ts';
import type { HostFlags } from '../hosts/flags.ts';
import type { RangeSelector } from '../invocation/arguments.ts';
import type { Invocation } from '../invocation/command.ts';
import { type Report, withReport } from '../invocation/report.ts';
import { warnOfMissingSlash } from '../keys/other-spelling.ts';
import type { PlannedChange, ReadPrevious, RequestedChange, WaitForChange } from '../wait/change.ts';
import type { WaitResult } from '../wait/report.ts';
import { type ChangeFlags, DRAIN_TIMEOUT_MS, PREVIOUS, type WaitOrigins } from './flags.ts';
import { changeMessage } from './message.ts';
import type { Proposal } from './review.ts';

/** A change of keys, as a command describes it. */
export interface Change extends PlannedChange {
  /** Set if the user is told even without a wait that a list sync would undo the change. */
  readonly isMeantToLast?: boolean;
  /** Follows the message in the store: see `APPLY_MARK`. */
  readonly mark?: string;
  /** Set if the keys were typed one by one, so that a leading slash may have been forgotten. */
  readonly hasTypedKeys?: boolean;
  /** Returns the keys of a change that a wait or a drain refuses if it would break a file. */
  readonly validated?: (() => Promise<readonly ProposedKey[]>) | undefined;
  /** Set if the `validated` keys are refused only for removing a last server. */
  readonly allowsInvalid?: boolean;
  /** Fields that the JSON document has even if the review or the write fails. */
  readonly defaultJson?: GoJsonObject;
  /** Says what to show and check before the write. */
  readonly propose?: (() => Promise<Proposal>) | undefined;
  /** If set, this is reported, and nothing is stored. */
  readonly dryRun?: Summary | undefined;
  /** Sends the requests that write, through `client`, which adds the message. The `conditions` are the proposal's. */
  readonly store: (client: Client, conditions: readonly Compare[]) => Promise<Stored>;
  /** Runs after a successful wait, and can still fail it. */
  readonly confirm?: () => Promise<void>;
}

export interface Summary {
  readonly text: Output;
  readonly json: GoJsonObject;
}

export interface Stored extends Summary {
  readonly change: RequestedChange;
  /** Explains how to undo the change, at the end of the error of its wait, unless all files have taken it. */
  readonly undo?: () => string;
}

/**
 * Examines a change, stores it, waits for it, drains its servers, and reports each step. Whatever can refuse the change
 * comes before the write. Every error of a wait says whether the change is stored.
 */
export async function submitChange(
  invocation: Invocation,
  flags: ChangeFlags,
  origins: WaitOrigins,
  change: Change,
): Promise<void> {
  const message = changeMessage(invocation, flags.message, change.mark);
  const client = await invocation.client();
  const timeout = timeoutOf(flags, origins);
  if (flags.wait || flags.drain !== '' || flags.check) invocation.retryFor(timeout);

  // Can the hosts be asked afterwards, and would the change last?
  let wait: WaitForChange | undefined;
  if ((flags.wait || flags.drain !== '') && change.dryRun === undefined) {
    wait = await prepareWait(invocation, flags, origins, change.readPrevious).catch(nothingWasStored);
    await checkListSyncs(invocation, flags, change).catch(nothingWasStored);
  } else if (change.isMeantToLast) await checkListSyncs(invocation, flags, change);

  await withReport(invocation, async (report) => {
    if (change.defaultJson !== undefined) await report('', change.defaultJson);

    const validated = wait && change.validated;
    const { proposal, turn } = await examine(
      invocation,
      report,
      { ...flags, timeout },
      { ...change, validated },
    );
    if (change.dryRun !== undefined) return await report(change.dryRun.text, change.dryRun.json);

    const writing = change.store(client.withMessage(message), proposal?.conditions ?? []);
    const written = await writing.catch(async (error: unknown) => {
      // A write that got no answer may still arrive.
      if (['unavailable', 'deadline_exceeded'].includes(codeOf(error) ?? '')) turn?.letExpire();
      await turn?.end();
      throw error;
    });
    const { change: stored, text, json, undo } = written;
    const ended = turn?.end();
    await using _ = { [Symbol.asyncDispose]: async () => await ended };
    await report(text, json);
    if (change.hasTypedKeys)
      await warnOfMissingSlash(client, stored.written, stored.revision, invocation.deps);
    if (wait === undefined) return flags.check ? await checkDeletions(invocation, flags, stored) : undefined;

    // Wait, and drain.
    try {
      // A drain of named servers judges such deletions itself, by the history of their keys.
      if (flags.drain === '' || flags.drain === PREVIOUS) await checkDeletions(invocation, flags, stored);
      await wait(report, { ...stored, strict: flags.strict });
      await change.confirm?.();
    } catch (error) {
      const outcome =
        stored.since === undefined
          ? 'there was nothing to store, and'
          : `revision ${stored.revision} is stored, but`;
      const reason = `${outcome} ${messageOf(error)}`;
      // A hook would only get the rollback as one more change.
      if (undo === undefined || (error instanceof WaitError && (await error.areFilesDone())))
        throw new ExitError(exitCodeOf(error), reason);
      throw failure(`${reason}\n${undo()}`);
    }
  });
}

/** Fails if the change is refused. Otherwise, it has its turn, unless it isn't checked or won't be stored. */
async function examine(
  invocation: Invocation,
  report: Report,
  flags: ChangeFlags,
  { propose, validated, allowsInvalid, dryRun }: Change,
): Promise<{ readonly proposal?: Proposal | undefined; readonly turn?: Turn }> {
  const read = async () => ({
    proposal: await propose?.(),
    keys: await validated?.().catch(nothingWasStored),
  });
  let { proposal, keys } = await read();
  if (proposal === undefined && keys === undefined) return {};
  const { Examination } = await import('./examination.ts');
  const examination = new Examination(await invocation.client(), invocation.deps, flags);
  const judge = async (): Promise<void> => {
    await examination.validate(keys ?? [], { strict: flags.strict, allowsInvalid }).catch(nothingWasStored);
    if (proposal === undefined) return;
    const { review } = await import('./review.ts');
    const check = (proposed: readonly ProposedKey[]) => examination.check(proposed, dryRun === undefined);
    await review(invocation, report, proposal, check, flags, flags.reveal);
  };
  const names = (keys ?? (proposal?.skipped ? [] : proposal?.changes) ?? []).map(({ key }) => key);
  if (dryRun !== undefined || names.length === 0) return await judge().then(() => ({ proposal }));
  const turn = await examination.inTurn(names, async () => {
    // Another change may have had its turn since the keys were read.
    ({ proposal, keys } = await read());
    await judge();
  });
  return { proposal, turn };
}

function timeoutOf({ drain, timeout }: ChangeFlags, origins: WaitOrigins): number {
  return drain !== '' && origins.timeout === 'default' ? DRAIN_TIMEOUT_MS : timeout;
}

function nothingWasStored(error: unknown): never {
  throw new ExitError(exitCodeOf(error), `nothing was stored: ${messageOf(error)}`);
}

/** The `readPrevious` of a change that hasn't read its keys itself. */
export function previousIn(invocation: Invocation, ranges: readonly RangeSelector[]): ReadPrevious {
  return async (revision) => {
    const { readRanges } = await import('../keys/bulk.ts');
    return (await readRanges(await invocation.client(), ranges, revision)).pairs;
  };
}

/** Warns of a change that a list sync would undo. Refuses it with --strict, and with --drain, which wouldn't last. */
async function checkListSyncs(
  invocation: Invocation,
  flags: ChangeFlags,
  planned: PlannedChange,
): Promise<void> {
  const { describeUndone, findUndone } = await import('./followed.ts');
  for (const undone of await findUndone(await invocation.client(), planned)) {
    if (flags.drain !== '') throw failure(describeUndone(undone));
    await invocation.deps.stderr(`warning: ${describeUndone(undone)}\n`);
    const { enforceContract } = await import('../wait/judge.ts');
    enforceContract(['undone'], flags, (clause) => clause);
  }
}

/** Warns of each deletion that has found no key. With --strict, that is a failure. */
async function checkDeletions(
  invocation: Invocation,
  strictness: Strictness,
  { unmatched = [] }: RequestedChange,
): Promise<void> {
  if (unmatched.length === 0) return;
  const { keysBelowHint } = await import('../keys/neighbours.ts');
  for (const range of unmatched) {
    const hint = await keysBelowHint(await invocation.client(), range);
    await invocation.deps.stderr(`warning: there is no key to delete at ${goQuote(range.key)}${hint}\n`);
  }
  const { enforceContract } = await import('../wait/judge.ts');
  enforceContract(['unmatched'], strictness, (clause) => `${clause}: check the name of the key`);
}

/** Chooses between a drain, a wait for one daemon and a wait for all hosts. Fails if the hosts can't be asked. */
export async function prepareWait(
  invocation: Invocation,
  flags: ChangeFlags,
  origins: WaitOrigins,
  readPrevious: ReadPrevious,
): Promise<WaitForChange> {
  const { drain, hosts, local, list, check = false, strict } = flags;
  const timeoutMs = timeoutOf(flags, origins);
  const strictness = { check, strict };
  const plainWait = () => preparePlainWait(invocation, { hosts, local }, timeoutMs, strictness);
  if (drain === '') return await plainWait();
  const { prepareDrain } = await import('../drain/change.ts');
  const named = drain === PREVIOUS ? undefined : drain;
  const settings = { named, list, hosts, local, timeoutMs, strictness };
  return await prepareDrain(invocation, settings, readPrevious, plainWait);
}

async function preparePlainWait(
  invocation: Invocation,
  { hosts, local }: HostFlags,
  timeoutMs: number,
  strictness: Strictness,
): Promise<WaitForChange> {
  const own = local ? await endpointHost(invocation) : await hostAt(await invocation.client());
  let ask: (change: RequestedChange, limitMs?: number) => Promise<WaitResult>;
  if (own !== undefined && (local || (own.isOnly && hosts === ''))) {
    const { awaitChange } = await import('../wait/one-daemon.ts');
    ask = (change, limitMs = timeoutMs) => awaitChange(invocation, own.name, change, limitMs);
  } else {
    const fleet = await (await import('../hosts/request.ts')).prepareWaitRequest(invocation, 'wait', hosts);
    const { awaitHosts, requestForChange } = await import('../wait/all-hosts.ts');
    ask = (change, limitMs = timeoutMs) =>
      awaitHosts(invocation, {
        fleet,
        request: requestForChange(change, hosts),
        change,
        timeoutMs: limitMs,
        strictness,
      });
  }
  const { areFilesDone, awaitInParts, judgeWait } = await import('../wait/judge.ts');
  return async (report, change) => {
    const result = await awaitInParts(change, ask);
    await judgeWait(invocation, report, result, strictness).catch((error: unknown) => {
      throw new WaitError(error, () => areFilesDone(result, change, ask));
    });
  };
}

/** A wait has failed. `areFilesDone` finds out whether that is due only to hooks. */
class WaitError extends ExitError {
  readonly areFilesDone: () => Promise<boolean>;

  constructor(cause: unknown, areFilesDone: () => Promise<boolean>) {
    super(exitCodeOf(cause), messageOf(cause));
    this.areFilesDone = areFilesDone;
  }
}
