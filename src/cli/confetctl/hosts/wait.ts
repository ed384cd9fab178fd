import { type FleetHost, type HostState, hostProgress, NewestChanges } from '../../../fleet/index.js';
import { flag } from '../../../lib/flags/index.js';
import { formatDuration } from '../../../lib/index.js';
import { sleep } from '../../../lib/io/index.js';
import { printableLine } from '../../../lib/text/index.js';
import { failure } from '../../exit-error.js';
import { INDENT, labeled, wrap } from '../../output/layout.js';
import { abbreviateList, formatElapsed } from '../../progress.js';
import { revisionArgument } from '../arguments.js';
import { command, type Invocation } from '../command.js';
import { type Report, withReport } from '../report.js';
import { explainDenial, NO_HOSTS, readHosts } from './reports.js';

const POLL_INTERVAL_MS = 300;
/** A host that has just been started counts as offline for about this long, until its first report. */
const STARTUP_GRACE_MS = 7_000;

export const fleetWait = command({
  synopsis: '[REVISION] [--timeout 60s]',
  description:
    'The default is the newest revision. The exit code is 1 if a file has failed or is blocked or paused on a host, if a host is not running, or on timeout.',
  flags: {
    timeout: flag.seconds('maximum time to wait', 60, { synonyms: ['wait-timeout'] }),
  },
  async run(invocation, { timeout }) {
    const requested = revisionArgument(invocation, 'fleet wait');
    const client = await invocation.client();
    const revision = requested ?? (await client.newestRevision());
    const hasHosts = await withReport(invocation, (report) =>
      awaitHosts(invocation, report, { revision }, timeout),
    );
    if (!hasHosts) throw failure(NO_HOSTS);
  },
});

/**
 * Waits until every running host has processed the changes up to a revision, prints the progress of each, and fails
 * if one of them hasn't applied it. Changes before the revision `since` are ignored. Returns false for a single
 * member to which no host reports.
 */
export async function awaitHosts(
  invocation: Invocation,
  report: Report,
  { revision, since }: { readonly revision: number; readonly since?: number },
  timeoutMs: number,
): Promise<boolean> {
  const { clock } = invocation.deps;
  const client = await invocation.client();
  const changes = new NewestChanges(client, revision, since);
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
      results = await Promise.all(hosts.map((host) => checkHost(host, changes, revision))).catch(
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
  const width = Math.max(...results.map(({ host }) => host.name.length));
  const lines = results.flatMap((result) => [
    ...labeled(result.host.name.padEnd(width), describeProgress(result)),
    ...(result.host.report?.warnings ?? []).flatMap(({ dest, reason }) =>
      wrap(`warning: ${dest}: ${reason.message}`, INDENT),
    ),
  ]);
  await report(lines.map((line) => `${printableLine(line)}\n`).join(''), {
    hosts: results.map((result) => ({
      name: result.host.name,
      state: result.progress,
      message: describeProgress(result),
    })),
  });
  const behind = results.filter((result) => result.progress !== 'up_to_date');
  const hasProblem = behind.some(
    ({ host, progress }) => progress !== 'pending' || (host.report?.errors.length ?? 0) > 0,
  );
  if (behind.length > 0)
    throw failure(
      `${behind.length} of ${results.length} hosts ${behind.length === 1 ? "hasn't" : "haven't"} applied revision ${revision}${
        waitingFor.length > 0 ? ` within ${formatDuration(timeoutMs)}` : ''
      }: see \`confetctl ${hasProblem ? 'fleet why' : 'rollout status'}\``,
    );
  return true;
}

interface HostResult {
  readonly host: FleetHost;
  /** The failed, blocked or paused files, and the hooks, that lack one of the awaited changes. */
  readonly behind: readonly { readonly dest: string; readonly state: HostState }[];
  readonly progress: HostState;
}

async function checkHost(host: FleetHost, changes: NewestChanges, revision: number): Promise<HostResult> {
  const { report } = host;
  if (report === undefined) return { host, behind: [], progress: hostProgress(host, revision, []) };
  const { files, subtrees } = report;
  const newest = await Promise.all(files.map((file) => changes.in(file.subtrees)));
  const hooks = await Promise.all(
    (report.hooks ?? []).map(async ({ name, state, revision, subtrees }) =>
      revision < (await changes.in(subtrees))
        ? [{ dest: `hook ${name}`, state: state === 'up_to_date' ? ('pending' as const) : state }]
        : [],
    ),
  );
  const behind = [...files.filter((file, index) => file.revision < (newest[index] ?? 0)), ...hooks.flat()];
  return { host, behind, progress: hostProgress(host, await changes.in(subtrees), behind) };
}

function describeProgress({ host: { report }, behind, progress }: HostResult): string {
  const error = report?.errors[0]?.split('\n')[0];
  const first = report?.waiting[0];
  switch (progress) {
    case 'up_to_date':
      return 'up to date';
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
