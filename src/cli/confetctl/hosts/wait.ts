import {
  type FleetHost,
  type HostState,
  hostProgress,
  isSkipped,
  mayReadElsewhere,
  NewestChanges,
} from '../../../fleet/index.js';
import { flag } from '../../../lib/flags/index.js';
import { codeOf, formatDuration } from '../../../lib/index.js';
import { sleep } from '../../../lib/io/index.js';
import { goQuote, printableLine } from '../../../lib/text/index.js';
import type { Caveat, Finding, State, Strictness } from '../../../proto/index.js';
import { inSubtrees } from '../../../render/backends/index.js';
import { failure } from '../../exit-error.js';
import { INDENT, labeled, wrap } from '../../output/layout.js';
import { abbreviateList, formatElapsed } from '../../progress.js';
import { revisionArgument } from '../arguments.js';
import { type Change, describeUnread, enforceContract, namesOf, waitRequestOf } from '../change.js';
import { command, type Invocation } from '../command.js';
import { type Report, withReport } from '../report.js';
import { ifImplemented } from '../request.js';
import { explainDenial, NO_HOSTS, readHosts } from './reports.js';

const POLL_INTERVAL_MS = 300;
/** A host that has just been started counts as offline for about this long, until its first report. */
const STARTUP_GRACE_MS = 7_000;

export const fleetWait = command({
  synopsis: '[REVISION] [--timeout 60s] [--strict]',
  description:
    'The default is the newest revision. The exit code is 1 if a file has failed or is blocked or paused on a host, if a host is not running, or on timeout.',
  flags: {
    timeout: flag.seconds('maximum time to wait', 60, { synonyms: ['wait-timeout'] }),
    strict: flag.boolean('also fail if a file has a warning, such as that its service is stopped'),
  },
  async run(invocation, { timeout, strict }) {
    const requested = revisionArgument(invocation, 'fleet wait');
    const client = await invocation.client();
    const revision = requested ?? (await client.newestRevision());
    const hasHosts = await withReport(invocation, (report) =>
      awaitHosts(invocation, report, {
        revision,
        change: undefined,
        timeoutMs: timeout,
        strictness: { strict },
      }),
    );
    if (!hasHosts) throw failure(NO_HOSTS);
  },
});

interface FleetWait {
  readonly revision: number;
  /** Undefined to wait for all changes up to the revision. */
  readonly change: Change | undefined;
  readonly timeoutMs: number;
  readonly strictness: Strictness;
}

/** Returns the newest awaited revision that has changed a key under one of these paths; 0 if there is none. */
type NewestIn = (subtrees: readonly string[]) => Promise<number>;

/**
 * Waits until every running host has processed a change, prints the progress of each, and fails unless that is a
 * success. Returns false for a single member to which no host reports.
 */
export async function awaitHosts(
  invocation: Invocation,
  report: Report,
  { revision, change, timeoutMs, strictness }: FleetWait,
): Promise<boolean> {
  const { clock } = invocation.deps;
  const client = await invocation.client();
  const newestIn = newestChanges(new NewestChanges(client, revision, change?.since), change);
  const startMs = clock.monotonicMs();
  const progress = invocation.progress();
  let waitingFor: readonly string[] = [];
  progress.show((elapsedMs) => `waiting for ${abbreviateList(waitingFor)} for ${formatElapsed(elapsedMs)}`);
  let results: readonly HostResult[];
  /** Only known if no host had reported at first, as in a cluster that has just been created. */
  let memberCount: number | undefined;
  try {
    for (;;) {
      const hosts = await readHosts(client);
      results = await Promise.all(hosts.map((host) => checkHost(host, newestIn, change))).catch(
        explainDenial,
      );
      const elapsedMs = clock.monotonicMs() - startMs;
      const isStarting = elapsedMs < Math.min(STARTUP_GRACE_MS, timeoutMs);
      const awaitedStates = isStarting ? ['pending', 'offline'] : ['pending'];
      waitingFor = results
        .filter((result) => awaitedStates.includes(result.progress))
        .map(({ host }) => host.name);
      if (hosts.length === 0) memberCount ??= (await client.memberList()).members.length;
      if (isStarting && memberCount !== undefined && memberCount > Math.max(1, hosts.length))
        waitingFor = [...waitingFor, 'the first reports'];
      if (waitingFor.length === 0 || elapsedMs >= timeoutMs) break;
      await sleep(clock, POLL_INTERVAL_MS);
    }
  } finally {
    progress.done();
  }
  if (results.length === 0) {
    if ((memberCount ?? 0) > 1) throw failure(NO_HOSTS);
    return false;
  }
  const behind = results.filter((result) => result.progress !== 'up_to_date');
  const unread = change && behind.length === 0 ? await findUnread(invocation, change, results) : undefined;
  const width = Math.max(...results.map(({ host }) => host.name.length));
  const lines = results.flatMap((result) => [
    ...labeled(result.host.name.padEnd(width), describeProgress(result)),
    ...(result.host.report?.warnings ?? []).flatMap(({ dest, reason }) =>
      isEarlier(reason.since, change) ? [] : wrap(`warning: ${dest}: ${reason.message}`, INDENT),
    ),
  ]);
  await report(lines.map((line) => `${printableLine(line)}\n`).join(''), {
    hosts: results.map((result) => ({
      name: result.host.name,
      state: result.progress,
      message: describeProgress(result),
      findings: result.findings.length === 0 ? undefined : result.findings,
    })),
    unread,
  });
  if (unread !== undefined) await invocation.deps.stderr(`warning: ${unread}\n`);
  const hasProblem = behind.some(({ error, progress }) => progress !== 'pending' || error !== undefined);
  if (behind.length > 0)
    throw failure(
      `${behind.length} of ${results.length} hosts ${behind.length === 1 ? "hasn't" : "haven't"} applied revision ${revision}${
        waitingFor.length > 0 ? ` within ${formatDuration(timeoutMs)}` : ''
      }: see \`confetctl ${hasProblem ? 'fleet why' : 'rollout status'}\``,
    );
  const findings = [
    ...results.flatMap((result) => result.findings),
    ...(unread === undefined ? [] : (['unread'] as const)),
  ];
  enforceContract(findings, strictness, (clause, finding) => {
    const names = results.filter((result) => result.findings.includes(finding)).map(({ host }) => host.name);
    const where = names.length === 0 ? '' : ` on ${abbreviateList(names)}`;
    return `revision ${revision} is stored, but ${clause}${where}: see \`confetctl fleet status\``;
  });
  return true;
}

const NO_HISTORY =
  'this server has no history of changes, so it isn’t known which hosts to wait for: see confetctl fleet status. With etcd, --wait works for a single transaction that names its keys';

function newestChanges(history: NewestChanges, change: Change | undefined): NewestIn {
  const inHistory: NewestIn = (subtrees) => ifImplemented(history.in(subtrees), NO_HISTORY);
  if (change === undefined) return inHistory;
  const { revision, since, written, modRevisions, deleted } = change;
  if (deleted === undefined) return since === undefined ? async () => 0 : inHistory;
  const names = namesOf([...written, ...deleted]);
  const cache = new Map<string, Promise<number>>();
  const find: NewestIn = async (subtrees) => {
    const indexes = names.flatMap((name, index) => (inSubtrees(subtrees, name) ? index : []));
    if (indexes.length === 0) return 0;
    if (modRevisions !== undefined)
      return indexes.reduce((newest, index) => Math.max(newest, modRevisions[index] ?? 0), 0);
    return since === revision ? revision : await inHistory(subtrees);
  };
  return (subtrees) => {
    const id = JSON.stringify(subtrees);
    const newest = cache.get(id) ?? find(subtrees);
    cache.set(id, newest);
    return newest;
  };
}

/** Reports only say which paths a host may read. The host at the endpoint also knows which keys it does. */
async function findUnread(
  invocation: Invocation,
  change: Change,
  results: readonly HostResult[],
): Promise<string | undefined> {
  const where = 'on any host';
  const names = namesOf([...change.written, ...(change.deleted ?? [])]);
  if (!results.some(({ isConcerned }) => isConcerned))
    return describeUnread(change, { unread: true, unreadKeys: names }, where);
  const client = await invocation.client();
  const hosts = results.map(({ host }) => host);
  const local = await Promise.all([
    client.renderStatus(),
    client.renderWait(change.revision, POLL_INTERVAL_MS, waitRequestOf(change)),
  ]).catch((error: unknown) => {
    if (codeOf(error) !== 'unimplemented') throw error;
    return undefined;
  });
  // A host that hasn't said which keys it reads counts as one of the others.
  const [name, candidates] = local?.[1].unreadKeys.length
    ? [local[0].reportedAs, local[1].unreadKeys]
    : ['', names];
  const unreadKeys = candidates.filter((key) => !mayReadElsewhere(hosts, name, key));
  const unread = change.deleted !== undefined && unreadKeys.length === names.length;
  return describeUnread(change, { unread, unreadKeys }, where);
}

interface HostResult {
  readonly host: FleetHost;
  /** The files and hooks that lack one of the awaited changes, and the errors that concern one. */
  readonly behind: readonly { readonly dest: string; readonly state: State }[];
  readonly progress: HostState;
  /** Whether a file or a hook of the host may read one of the changes. */
  readonly isConcerned: boolean;
  /** The first error of its configuration or its source, if those concern one of the changes. */
  readonly error: string | undefined;
  /** The written keys that it skips. */
  readonly skipped: readonly string[];
  /** What else there is to say about a host that is up to date. */
  readonly findings: readonly Finding[];
}

async function checkHost(
  host: FleetHost,
  newestIn: NewestIn,
  change: Change | undefined,
): Promise<HostResult> {
  const { report } = host;
  if (report === undefined)
    return {
      host,
      behind: [],
      progress: hostProgress(host, 0, []),
      isConcerned: true,
      error: undefined,
      skipped: [],
      findings: [],
    };
  const { files, waiting, hooks = [], omittedSubtrees, caveats = [], errors, errorSubtrees } = report;
  const concerns = async (subtrees: readonly string[]) =>
    change === undefined || (await newestIn(subtrees)) > 0;
  const behind: { readonly dest: string; readonly state: State }[] = [];
  for (const file of files) if (file.revision < (await newestIn(file.subtrees))) behind.push(file);
  for (const { dest, revision, reloadDue, subtrees = report.subtrees } of waiting) {
    const newest = await newestIn(subtrees);
    if (revision < newest || (reloadDue === true && newest > 0)) behind.push({ dest, state: 'pending' });
  }
  for (const { name, state, revision, subtrees } of hooks)
    if (revision < (await newestIn(subtrees)))
      behind.push({ dest: `hook ${name}`, state: state === 'up_to_date' ? 'pending' : state });
  if (omittedSubtrees !== undefined && (await concerns(omittedSubtrees)))
    behind.push({
      dest: `one of ${report.problemCount - files.length} more files`,
      state: files.at(-1)?.state ?? 'failed',
    });
  const hasError = errors.length > 0 && (errorSubtrees === undefined || (await concerns(errorSubtrees)));
  if (hasError) behind.push({ dest: 'its configuration', state: 'failed' });

  const ofChange: Caveat[] = [];
  for (const { caveat, subtrees, since } of caveats)
    if (!isEarlier(since, change) && (await concerns(subtrees))) ofChange.push(caveat);
  const skipped = namesOf(change?.written ?? []).filter((name) => isSkipped(report.skipped ?? [], name));
  const findings: Finding[] = [...ofChange];
  if (skipped.length > 0) findings.push('skipped');
  if (change === undefined && (report.warnings ?? report.skipped) !== undefined) findings.push('warning');
  return {
    host,
    behind,
    progress: hostProgress(host, await newestIn(report.subtrees), behind),
    isConcerned: await concerns([...report.subtrees, ...hooks.flatMap(({ subtrees }) => subtrees)]),
    error: hasError ? errors[0]?.split('\n')[0] : undefined,
    skipped,
    findings,
  };
}

/** Whether a service already had its warning, which has begun at the revision `since`, before the change. */
function isEarlier(since: number | undefined, change: Change | undefined): boolean {
  return since !== undefined && change !== undefined && since < (change.since ?? change.revision + 1);
}

function describeProgress({
  host: { report },
  behind,
  progress,
  error,
  skipped,
  findings,
}: HostResult): string {
  const first =
    report?.waiting.find(({ dest }) => behind.some((one) => one.dest === dest)) ?? report?.waiting[0];
  switch (progress) {
    case 'up_to_date':
      if (skipped.length > 0) return `skips ${abbreviateList(skipped.map((name) => goQuote(name)))}`;
      return findings.includes('unconfirmed')
        ? 'written, but a service is stopped or unverified'
        : 'up to date';
    case 'failed':
    case 'blocked':
    case 'paused': {
      if (error !== undefined) return `failed: ${error}`;
      return `${progress}: ${behind.find(({ state }) => state === progress)?.dest}`;
    }
    case 'pending':
      if (error !== undefined) return `pending at revision ${report?.revision}: ${error}`;
      if (first === undefined && behind[0] !== undefined) return `pending: ${behind[0].dest}`;
      return first
        ? `pending: ${first.dest}: ${first.reason.message}`
        : `pending at revision ${report?.revision ?? 0}`;
    case 'offline':
      return 'offline: not running, or cut off; if the host no longer exists, remove it with `confetctl fleet forget`';
  }
}
