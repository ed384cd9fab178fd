// Decides the exit code of every wait and drain. Each host has judged itself, so only what takes all answers is left.

import { nearlyReadByAny, possibleReadsOf, unreadByAll } from '../../../fleet/index.js';
import { byteText, printable } from '../../../lib/text/index.js';
import { cleanKey } from '../../../render/backends/index.js';
import {
  FINDINGS,
  type Finding,
  isFailure,
  keysMeantForUnloadable,
  type Strictness,
} from '../../../success/index.js';
import { failure } from '../../exit-error.js';
import { abbreviateList } from '../../progress.js';
import type { Invocation } from '../invocation/command.js';
import type { Report } from '../invocation/report.js';
import { suggest } from '../invocation/suggestions.js';
import { describeUnread, type Unread, unreadText, waitRequestOf } from './change.js';
import { type HostResult, printWait, type WaitResult } from './report.js';

/** Prints the result, and fails unless every host is done, and nothing that was found is a failure. */
export async function judgeWait(
  invocation: Invocation,
  report: Report,
  result: WaitResult,
  strictness: Strictness,
): Promise<void> {
  const { daemon, isInconclusive, isUnverified } = result;
  const { hosts, unread } = judgeUnread(result);
  await printWait(invocation, report, { ...result, hosts }, unread);

  if (isInconclusive || hosts.length === 0 || !hosts.every(isDone)) throw failure(await result.whyFailed());
  if (isUnverified && isFailure('unconfirmed', strictness))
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
function judgeUnread({ change, hosts, daemon, uncounted = [] }: WaitResult): {
  readonly hosts: readonly HostResult[];
  readonly unread?: Unread | undefined;
} {
  const answers = hosts.flatMap(({ answer }) => answer ?? []);
  if (change === undefined || answers.length === 0 || answers.length < hosts.length) return { hosts };
  const keys = waitRequestOf(change).keys.map((key) => byteText(key));
  const reads = {
    unread: answers.every(({ unread }) => unread === true),
    unreadKeys: answers[0]?.unreadKeys ?? [...new Set(unreadByAll(keys, answers).map(cleanKey))],
    nearMisses: answers[0]?.nearMisses ?? nearlyReadByAny(keys, answers).map(cleanKey),
  };
  const everywhere = uncounted.length === 0 ? 'on any host' : 'on any host that was counted';
  const where = daemon === undefined ? everywhere : 'on this host';
  const meant = answers.map((answer) =>
    keysMeantForUnloadable(answer.possibleReads ?? possibleReadsOf(keys, answer), reads),
  );
  if (!meant.some(Boolean)) {
    const notices = answers.flatMap(({ warnings = [] }) => warnings);
    return { hosts, unread: describeUnread(change, reads, where, notices) };
  }
  const names = [...new Set(meant.flatMap((some) => some ?? []))];
  return {
    hosts: hosts.map((host, index) => (meant[index] === undefined ? host : withFinding(host, 'unloadable'))),
    unread: { label: 'warning', text: unreadText(names, where, []) },
  };
}

function withFinding({ answer, ...host }: HostResult, finding: Finding): HostResult {
  return { ...host, answer: answer && { ...answer, findings: [...(answer.findings ?? []), finding] } };
}

export const CLAUSES: Readonly<Record<Finding, string>> = {
  failed: 'there are errors',
  skipped: 'a value is skipped',
  unloadable: "a key that nothing reads may be meant for a template or resource that can't be loaded",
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
  const finding = FINDINGS.find((one) => findings.includes(one) && isFailure(one, strictness));
  if (finding === undefined) return;
  const flag = isFailure(finding, {}) ? '' : ` (--${strictness.strict === true ? 'strict' : 'check'})`;
  throw failure(message(CLAUSES[finding] + flag, finding));
}
