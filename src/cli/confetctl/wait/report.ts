// The report of every wait and drain. `one-daemon.ts` gets the result from one daemon's API, and `all-hosts.ts` from any
// number of hosts through the store. A plain `put --wait` loads this file, so it imports nothing that sends requests.

import {
  type Cause,
  type FleetAnswer,
  groupByCause,
  headingOf,
  type Replies,
  type ReportedProblem,
} from '../../../fleet/index.ts';
import { groupsOf } from '../../../lib/index.ts';
import { type GoJsonObject, printableLine, truncatedList } from '../../../lib/text/index.ts';
import type { PossibleReads } from '../../../proto/generated/render.ts';
import { mainSteps, type PreviousFile, warningLabel } from '../../../proto/index.ts';
import { omitEmpty } from '../../output/json-line.ts';
import { INDENT, wrap } from '../../output/layout.ts';
import { abbreviateList } from '../../progress.ts';
import { stepsJson } from '../files/json.ts';
import { shortenPathsIn } from '../files/paths.ts';
import type { Invocation } from '../invocation/command.ts';
import type { Report } from '../invocation/report.ts';
import {
  type ConnectionContext,
  causeLines,
  connectionForSteps,
  stepLines,
  suggest,
} from '../invocation/suggestions.ts';
import type { RequestedChange, Unread } from './change.ts';

/** Bounds the causes that are printed for all hosts together. */
const MAX_CAUSES = 10;
const MAX_NAMED_FILES = 10;

const PREVIOUS_FILE_TEXT: Readonly<Record<PreviousFile, string>> = {
  serving: 'The previous file still serves',
  in_place: 'The previous file is still in place',
  missing: 'There is no previous file',
  unconfirmed: "It isn't confirmed that the previous file still serves",
};

/** What one host has found. The messages of a daemon that is asked directly have no limit in number or length. */
export type Answer = FleetAnswer<'wait'> & {
  /** A daemon that is asked directly names its unread keys, instead of a bitmap. */
  readonly unreadKeys?: readonly string[];
  readonly nearMisses?: readonly string[];
  readonly possibleReads?: PossibleReads | undefined;
};

export interface HostResult {
  readonly name: string;
  /** `pending` means that the time was up. */
  readonly state: string;
  readonly message: string;
  readonly answer?: Answer | undefined;
  /** The connections that a drain still waits for. */
  readonly connections?: number | undefined;
}

export interface WaitResult {
  /** For a change whose keys no single wait can list: the results for some of its written keys each. */
  readonly parts?: readonly WaitResult[];
  readonly revision: number;
  readonly hosts: readonly HostResult[];
  /** A line for each host, or for each file and hook of a daemon that was asked directly. */
  readonly text: string;
  /** Set if one daemon was asked directly. Messages and commands then name no host. */
  readonly daemon?: ConnectionContext;
  readonly uncounted?: Replies<'wait'>['uncounted'];
  /** Undefined in a wait for all files. */
  readonly change?: RequestedChange | undefined;
  /** The answers aren't enough even if all hosts are done: the store can't be read, or a drain has seen no load balancer. */
  readonly isInconclusive?: boolean;
  /** A drain can't tell whether the load balancers had its servers. */
  readonly isUnverified?: boolean;
  /** Prints what only this kind of wait has to say. */
  printMore?(): Promise<void>;
  /** The message of the error if the result is inconclusive, or a host isn't done. */
  whyFailed(): string | Promise<string>;
}

export function describeAnswer(answer: Answer): Omit<HostResult, 'name'> {
  const { state, unread, findings = [] } = answer;
  return state === 'up_to_date' && unread === true && findings.length === 0
    ? { state: 'unaffected', message: 'unaffected: no file or hook reads the change', answer }
    : { state, message: summaryOf(answer), answer };
}

function summaryOf({ state, activation, findings = [], problems: [first] = [] }: Answer): string {
  if (state !== 'up_to_date')
    return `${state}: ${first?.dest || (first?.reason.message.split('\n')[0] ?? '')}`;
  if (findings.includes('skipped')) return 'written, but skips a value';
  if (findings.includes('emptied')) return 'loaded, but the last server is removed';
  if (findings.includes('unhealthy')) return "loaded, but a server isn't up";
  if (findings.includes('halted')) return 'written, but a rollout is halted';
  if (findings.includes('stale')) return 'written, but a list is stale';
  if (findings.includes('unconfirmed')) return 'written, but a service is stopped or unverified';
  return activation === undefined ? 'up to date' : `up to date (${activation})`;
}

/** Reports the result, and prints on standard error what the hosts have found. */
export async function printWait(
  invocation: Invocation,
  report: Report,
  result: WaitResult,
  unread: Unread | undefined,
): Promise<void> {
  const { revision, text, daemon, uncounted = [] } = result;
  // An unrelated file that may read an unread key is named only in the sentence about that key.
  const hosts = result.hosts.map(({ answer, ...host }) => ({
    ...host,
    answer: answer && { ...answer, warnings: answer.warnings?.filter(({ mayRead }) => !mayRead) },
  }));
  await report(text, {
    wait: {
      revision,
      timed_out: hosts.some(({ state }) => state === 'pending'),
      hosts: hosts.map(hostJson),
      uncounted: uncounted.map(({ name, why }) => ({ name, reason: why })),
      unread: unread?.text ?? null,
    },
  });
  const lines = [
    ...(daemon === undefined
      ? await linesByCause(hosts, invocation)
      : hosts.flatMap(({ answer }) => (answer ? linesByFile(answer, daemon) : []))),
    ...(unread === undefined ? [] : [`${unread.label}: ${unread.text}`]),
  ];
  for (const line of lines) await invocation.deps.stderr(`${line}\n`);
  await result.printMore?.();
}

/** Each cause once, with its hosts and its next steps. A problem that the change doesn't concern gets one line. */
async function linesByCause(hosts: readonly HostResult[], invocation: Invocation): Promise<string[]> {
  const causes = groupByCause(
    hosts.flatMap(({ name, answer }) =>
      [...(answer?.problems ?? []), ...(answer?.warnings ?? [])].map((one) => ({ ...one, host: name })),
    ),
  );
  const steps = causes.slice(0, MAX_CAUSES).flatMap((cause) => cause.steps);
  const connection = await connectionForSteps(invocation, steps);
  const unlisted = hosts.reduce((most, { answer }) => Math.max(most, answer?.more ?? 0), 0);
  const more = unlisted + Math.max(0, causes.length - MAX_CAUSES);
  return [
    ...causes.slice(0, MAX_CAUSES).flatMap((cause) => {
      const [{ state, reason }] = cause.occurrences;
      // A host reports an unrelated problem as a warning that has only a code and a message.
      if (
        state === 'warning' &&
        reason.summary === undefined &&
        cause.steps.length + cause.consequences.length === 0
      )
        return printableLine(`${headingOf(cause)}: ${reason.message}`);
      return [
        ...causeLines({ ...cause, steps: mainSteps(cause.steps) }, connection),
        ...previousFileLines(cause),
      ];
    }),
    ...(more > 0 ? [`warning: and at least ${more} more: see ${suggest(connection, 'why')}`] : []),
  ];
}

/** One host's problems, and then its warnings. Each is printed once for all files that have it. */
function linesByFile(
  { problems = [], warnings = [], more = 0 }: Answer,
  connection: ConnectionContext,
): string[] {
  return [
    ...groupByCause(problems.map((one) => ({ ...one, host: '' }))).flatMap((cause) => [
      messageLine(cause.occurrences),
      ...stepLines(mainSteps(cause.steps), connection),
      ...cause.consequences.map(({ occurrences }) => messageLine(occurrences)),
      ...previousFileLines(cause),
    ]),
    ...groupsOf(warnings, ({ state, reason }) =>
      JSON.stringify([state, reason.message, reason.steps]),
    ).flatMap((alike) => [
      `${warningLabel(alike[0].reason)}: ${messageLine(alike)}`,
      // The problems of files that the change doesn't concern are only mentioned.
      ...stepLines(alike[0].state === 'warning' ? (alike[0].reason.steps ?? []) : [], connection),
    ]),
    ...(more > 0 ? [`warning: and ${more} more: see ${suggest(connection, 'status')}`] : []),
  ];
}

/** Names the files only if the same can't be said of all that the cause holds back. */
function previousFileLines(cause: Cause): string[] {
  const files = [cause, ...cause.consequences].flatMap(({ occurrences }) => occurrences);
  return Object.entries(PREVIOUS_FILE_TEXT).flatMap(([value, text]) => {
    const names = files
      .filter(({ previousFile }) => previousFile === value)
      .map(({ dest, host }) => (host === '' ? dest : `${dest} on ${host}`));
    if (names.length === 0) return [];
    return wrap(names.length === files.length ? `${text}.` : `${text}: ${abbreviateList(names)}`, INDENT);
  });
}

function messageLine(alike: readonly [ReportedProblem, ...ReportedProblem[]]): string {
  const [{ state, reason }] = alike;
  const dests = alike.flatMap(({ dest }) => dest || []);
  // The message of a failure or a pause says what the state is; that of a guard only says what it has found.
  const parts = [truncatedList(dests, MAX_NAMED_FILES), state === 'blocked' ? state : '', reason.message];
  return shortenPathsIn(parts.filter((part) => part !== '').join(': '));
}

function hostJson({ name, state, message, answer, connections }: HostResult): GoJsonObject {
  const {
    activation = null,
    files = [],
    hooks = [],
    findings = [],
    problems = [],
    warnings = [],
  } = answer ?? {};
  return {
    name,
    state,
    message,
    activation,
    latency_ms: answer?.latencyMs ?? 0,
    files: files.map(({ dest, revision, latencyMs = null, activation = null, removed }) => ({
      dest,
      revision,
      latency_ms: latencyMs,
      activation,
      removed,
    })),
    hooks,
    findings,
    errors: problems.map((one) => ({
      ...messageJson(one),
      state: one.state === 'warning' ? null : one.state,
      previous_file: one.previousFile ?? null,
    })),
    warnings: warnings.map(messageJson),
    connections,
  };
}

/** Has only those fields of a reason that also reach the caller through the store. */
function messageJson({ dest, reason }: ReportedProblem): GoJsonObject {
  const { code, message, steps, rolledBack = false, item = '', by = '', rollout = '', host = '' } = reason;
  const details = omitEmpty({ rolled_back: rolledBack, item, by, rollout, host });
  return { dest: dest || null, reason: { code, message, ...details, ...stepsJson(steps) } };
}
