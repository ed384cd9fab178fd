import { awaitAllFiles, type FleetRequest, type Replies } from '../../../fleet/index.js';
import { flag } from '../../../lib/flags/index.js';
import { messageOf } from '../../../lib/index.js';
import { sleep } from '../../../lib/io/index.js';
import { revisionArgument } from '../arguments.js';
import { badArguments, command, type Invocation } from '../command.js';
import { parseAddressList } from '../drain/addresses.js';
import { awaitDrain } from '../drain/wait.js';
import { DRAIN_TIMEOUT_MS, HOSTS_FLAG } from '../keys/wait-flags.js';
import { withReport } from '../report.js';
import { ENDPOINT, endpointHost } from './endpoint.js';
import { prepareWaitRequest } from './request.js';
import { awaitHosts, judgeReplies } from './wait.js';

/** How often the endpoint is asked whether it has the configuration of --confdir. */
const POLL_MS = 500;

export const fleetWait = command({
  synopsis: '[REVISION] [--confdir DIR] [--drain=ADDRESSES] [--hosts GLOBS] [--timeout 60s] [--strict]',
  description:
    'REVISION defaults to the newest revision. A host answers when its files and hooks have applied that revision, using the resources and templates that are now on its disk. Each host first refreshes its polled inputs, such as DNS or the output of a command backend.\n\n' +
    'The exit code is 1 if a file or hook has failed, is blocked or is paused, if a host is offline, if there is no host to wait for, or if the timeout passes. With --drain, a hook is only a warning. So is a file that keeps its previous content, unless you give REVISION or --confdir.\n\n' +
    'The command doesn’t wait for removed members, or for hosts whose confetd was stopped cleanly. With --drain it does, because their load balancers may still be running.',
  examples: [
    ['confetctl wait --confdir .', 'wait until all hosts use the templates in this directory'],
    ['confetctl wait --drain=10.0.0.1:80', 'wait until no load balancer uses this server'],
  ],
  flags: {
    confdir: flag.string('also wait until the hosts have the conf.d and templates of this local directory'),
    drain: flag.string(
      'also wait until no nginx or HAProxy uses these servers: HOST:PORT,…; the default timeout is then 5m',
    ),
    hosts: HOSTS_FLAG,
    timeout: flag.seconds('maximum time to wait', 60),
    strict: flag.boolean(
      'also fail if a file has a warning, such as that its service is stopped, or if a follower’s list is stale',
    ),
  },
  async run(invocation, { confdir, drain, hosts, timeout, strict }, origins) {
    const revision = revisionArgument(invocation, 'wait');
    if (timeout < 0) throw badArguments('--timeout must not be negative');
    const digest = confdir === '' ? undefined : await digestOf(invocation, confdir);
    const addresses = origins.drain === 'default' ? undefined : [...parseAddressList('--drain', drain)];
    const request = { hosts, ...(revision !== undefined && { revision }), ...(digest && { digest }) };
    const timeoutMs = addresses && origins.timeout === 'default' ? DRAIN_TIMEOUT_MS : timeout;
    const wait = { request, confdir, timeoutMs, strictness: { strict } };
    await withReport(invocation, async (report) => {
      if (hosts === ENDPOINT && addresses === undefined)
        return await judgeReplies(
          invocation,
          report,
          wait,
          await askEndpoint(invocation, request, timeoutMs),
        );
      const fleet = await prepareWaitRequest(invocation, addresses ? 'drain' : 'wait', hosts);
      if (addresses === undefined) await awaitHosts(invocation, report, { ...wait, fleet });
      else
        await awaitDrain(invocation, report, { ...wait, fleet, request: { ...request, addresses, strict } });
    });
  },
});

/** Gets the answer of the endpoint's host through its own API, which needs no permission for requests. */
async function askEndpoint(
  invocation: Invocation,
  request: FleetRequest<'wait'>,
  timeoutMs: number,
): Promise<Replies<'wait'>> {
  const { clock } = invocation.deps;
  const { name } = await endpointHost(invocation);
  const client = await invocation.client();
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  const newest = await client.renderRefresh(timeoutMs);
  const revision = request.revision ?? newest;
  const renderer = {
    status: () => client.renderStatus(),
    wait: (wanted: number, limitMs: number) => client.renderWait(wanted, limitMs, { includesEarlier: true }),
  };
  // A request in the store would have had the next revision.
  const none = {
    revision: revision + 1,
    answered: [],
    silent: [],
    pending: new Map(),
    uncounted: [],
    ignored: [],
    outage: undefined,
  };
  for (;;) {
    const remainingMs = Math.max(1, Math.round(deadlineMs - clock.monotonicMs()));
    const answer = await awaitAllFiles(renderer, revision, request.digest, remainingMs);
    if (answer !== undefined) return { ...none, answered: [{ name, answer }] };
    if (clock.monotonicMs() >= deadlineMs)
      return { ...none, silent: [{ name, presence: 'running', summary: undefined }] };
    await sleep(clock, POLL_MS);
  }
}

function digestOf({ deps }: Invocation, confdir: string): Promise<string> {
  return deps.configDigest(confdir).catch((error: unknown) => {
    throw badArguments(`--confdir: ${messageOf(error)}`);
  });
}
