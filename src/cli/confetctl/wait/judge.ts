// Decides the exit code of every wait and drain. Each host has judged itself, so only what takes all answers is left.

import { isAbsolute } from 'node:path';
import { cleanKey } from '../../../backends/index.ts';
import { nearlyReadByAny, possibleReadsOf, type ReportedProblem, unreadByAll } from '../../../fleet/index.ts';
import {
  FINDINGS,
  type Finding,
  fails,
  keysMeantForUnloadable,
  type Strictness,
} from '../../../grading/index.ts';
import { byteText, printable } from '../../../lib/text/index.ts';
import { partsForWaits } from '../../../proto/index.ts';
import { failure } from '../../exit-error.ts';
import { abbreviateList } from '../../progress.ts';
import type { Invocation } from '../invocation/command.ts';
import type { Report } from '../invocation/report.ts';
import { suggest } from '../invocation/suggestions.ts';
import { describeUnread, type RequestedChange, type Unread, unreadText, waitRequestOf } from './change.ts';
import { type HostResult, printWait, type WaitResult } from './report.ts';

/** How long the hosts have to say that their files are done. */
const FILES_MS = 5_000;

/** Prints the result, and fails unless every host is done, and nothing that was found is a failure. */
export async function judgeWait(
  invocation: Invocation,
  report: Report,
  result: WaitResult,
  strictness: Strictness,
): Promise<void> {
  const { daemon, isUnverified } = result;
  const { hosts, unread } = judgeUnread({ ...result, hosts: judgeExcluded(result.hosts) });
  await printWait(invocation, report, { ...result, hosts }, unread);

  if (!isSuccess(result)) throw failure(await result.whyFailed());
  if (isUnverified && fails('unconfirmed', 'change', strictness))
    throw failure('the drain is unverified (--strict)');
  const findings: Finding[] = hosts.flatMap(({ answer }) => answer?.findings ?? []);
  if (unread !== undefined) findings.push('unread');
  enforceContract(findings, strictness, (clause, finding) => {
    if (finding === 'unread') return `${clause}: check the name of the key`;
    const names = hosts.filter(({ answer }) => answer?.findings?.includes(finding)).map(({ name }) => name);
    const where = daemon === undefined ? ` on ${printable(abbreviateList(names))}` : '';
    if (finding === 'unloadable') return `${clause}${where}: correct its error, or the name of the key`;
    if (daemon === undefined) return clause + where;
    // The status doesn't show the health of servers.
    return finding === 'unhealthy' ? clause : `${clause}: see ${suggest(daemon, 'status')}`;
  });
}

/**
 * Waits for a change with `ask`. If the wait can't list the keys, as for a large change or beside the deletion of a range,
 * the hosts are then asked which of the written keys they read, one request's worth at a time.
 */
export async function awaitInParts(
  change: RequestedChange,
  ask: (change: RequestedChange) => Promise<WaitResult>,
): Promise<WaitResult> {
  const result = await ask(change);
  if (waitRequestOf(change).keys.length > 0 || !isSuccess(result)) return result;
  const parts: WaitResult[] = [];
  for (const written of partsForWaits(change.written)) {
    const part = await ask({ ...change, written, deleted: [], strict: false });
    if (!isSuccess(part)) return part;
    parts.push(part);
  }
  return parts.length === 0 ? result : { ...result, parts };
}

/**
 * Whether all files have taken a change whose wait has failed. A host that still runs a hook hasn't answered, and an answer
 * has only the first problems, so the hosts are asked again, without their hooks.
 */
export async function areFilesDone(
  { hosts }: WaitResult,
  change: RequestedChange,
  ask: (change: RequestedChange, limitMs: number) => Promise<WaitResult>,
): Promise<boolean> {
  const isOfHook = ({ dest }: ReportedProblem): boolean => dest !== '' && !isAbsolute(dest);
  const mayBeDueToHooks = ({ state, answer }: HostResult): boolean =>
    state !== 'offline' && (answer?.problems ?? []).every(isOfHook);
  if (hosts.every(isDone) || !hosts.every(mayBeDueToHooks)) return false;
  const result = await ask({ ...change, skipsHooks: true, strict: false }, FILES_MS).catch(() => undefined);
  return (
    result !== undefined &&
    isSuccess(result) &&
    !result.hosts.some(({ answer }) => answer?.findings?.some((finding) => fails(finding, 'change')))
  );
}

function isSuccess({ isInconclusive, hosts }: WaitResult): boolean {
  return !isInconclusive && hosts.length > 0 && hosts.every(isDone);
}

/** Whether a host has said that it is up to date and, in a drain, that it doesn't use the servers. */
export function isDone({ state, answer }: HostResult): boolean {
  return (
    answer?.state === 'up_to_date' && ['up_to_date', 'unaffected', 'drained', 'unconcerned'].includes(state)
  );
}

/**
 * A key is unread only if every host has answered, and none reads it. Adds the finding `unloadable` to the hosts on which
 * such a key may be meant for a template or resource that can't be loaded.
 */
function judgeUnread(result: WaitResult): {
  readonly hosts: readonly HostResult[];
  readonly unread?: Unread | undefined;
} {
  const { change, hosts, daemon, uncounted = [], parts = [result] } = result;
  const answers = hosts.flatMap(({ answer }) => answer ?? []);
  if (change === undefined || answers.length === 0 || answers.length < hosts.length) return { hosts };
  const found = parts.map(readsOf);
  const reads = {
    unread: answers.every(({ unread }) => unread === true),
    unreadKeys: found.flatMap(({ unreadKeys }) => unreadKeys),
    nearMisses: found.flatMap(({ nearMisses }) => nearMisses),
  };
  const everywhere = uncounted.length === 0 ? 'on any host' : 'on any host that was counted';
  const where = daemon === undefined ? everywhere : 'on this host';
  const all = result.parts ? [...found, readsOf(result)] : found;
  const meant = hosts.map(({ name }) => {
    const lists = all.map(({ meantOn }) => meantOn.get(name));
    return lists.some(Boolean) ? lists.flatMap((some) => some ?? []) : undefined;
  });
  if (!meant.some(Boolean)) {
    const warnings = parts.flatMap((part) => part.hosts).flatMap(({ answer }) => answer?.warnings ?? []);
    return { hosts, unread: describeUnread(change, reads, where, warnings) };
  }
  const names = [...new Set(meant.flatMap((some) => some ?? []))];
  return {
    hosts: hosts.map((host, index) => (meant[index] === undefined ? host : withFinding(host, 'unloadable'))),
    unread: { label: 'warning', text: unreadText(names, where, []) },
  };
}

/** Adds the finding `excluded` if, on all hosts, only files that their services don't include read the change. */
function judgeExcluded(hosts: readonly HostResult[]): readonly HostResult[] {
  if (!hosts.every(({ answer }) => answer?.isAllExcluded || answer?.unread === true)) return hosts;
  return hosts.map((host) => (host.answer?.isAllExcluded ? withFinding(host, 'excluded') : host));
}

/** What the answers to one request say about its keys. `meantOn` has the result of `keysMeantForUnloadable` by host. */
function readsOf({ change, hosts }: WaitResult): {
  readonly unreadKeys: readonly string[];
  readonly nearMisses: readonly string[];
  readonly meantOn: ReadonlyMap<string, readonly string[] | undefined>;
} {
  const answers = hosts.flatMap(({ answer }) => answer ?? []);
  const keys = change === undefined ? [] : waitRequestOf(change).keys.map((key) => byteText(key));
  const reads = {
    unread: answers.every(({ unread }) => unread === true),
    unreadKeys: answers[0]?.unreadKeys ?? [...new Set(unreadByAll(keys, answers).map(cleanKey))],
    nearMisses: answers[0]?.nearMisses ?? nearlyReadByAny(keys, answers).map(cleanKey),
  };
  const meant = hosts.map(({ name, answer }) => {
    const possible = answer && (answer.possibleReads ?? possibleReadsOf(keys, answer));
    return [name, keysMeantForUnloadable(possible, reads)] as const;
  });
  return { ...reads, meantOn: new Map(meant) };
}

function withFinding({ answer, ...host }: HostResult, finding: Finding): HostResult {
  return { ...host, answer: answer && { ...answer, findings: [...(answer.findings ?? []), finding] } };
}

export const CLAUSES: Readonly<Record<Finding, string>> = {
  failed: 'there are errors',
  skipped: 'a value is skipped',
  unloadable: "a key that nothing reads may be meant for a template or resource that can't be loaded",
  emptied: 'the last server of an upstream or backend is removed',
  excluded: 'no loaded file reads the change',
  halted: 'a rollout is halted',
  stale: 'a list is stale',
  undone: 'a list sync would undo the change',
  unchecked: 'a check could not run',
  edited: 'an edit by hand would be overwritten',
  unconfirmed: "a service is stopped, is unverified, or doesn't include its file",
  unhealthy: "a server isn't known to be up",
  warned: 'a file has a warning, or its service has a new warning',
  unread: 'a key is read by no file or hook',
  unmatched: 'a deletion has found no key',
  warning: 'there are warnings',
};

/** Fails if one of the findings is a failure. `message` gets a clause that describes the most severe one. */
export function enforceContract(
  findings: readonly Finding[],
  strictness: Strictness,
  message: (clause: string, finding: Finding) => string,
): void {
  const finding = FINDINGS.find((one) => findings.includes(one) && fails(one, 'change', strictness));
  if (finding === undefined) return;
  const flag = fails(finding, 'change') ? '' : ` (--${strictness.strict === true ? 'strict' : 'check'})`;
  throw failure(message(CLAUSES[finding] + flag, finding));
}
