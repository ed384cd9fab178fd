// Without a majority, etcd's API only lets requests time out. So confetctl asks the member whom it can reach.

import { codeOf, messageOf, parseUnixUrl } from '../../../lib/index.ts';
import { printableLine } from '../../../lib/text/index.ts';
import type { ClusterViewResponse } from '../../../proto/generated/cluster_view.ts';
import { describeLostMajority } from '../../../proto/index.ts';
import { EXIT, exitCodeOf, failure } from '../../exit-error.ts';
import { Invocation } from './command.ts';

const TIMEOUT_MS = 1_000;
const MAX_ENDPOINTS = 7;

export const MAJORITY_ADVICE = [
  'Start confetd on the missing members, and check that their peer ports can be reached.',
  'Until then, no key can be changed, and all files stay as they are. If the members are lost, see docs/how-to/recover.md.',
  "You can edit a file by hand. The next change of its keys overwrites the edit, unless you run `confetctl pause FILE` on the file's host.",
];

const LOGIN_ADVICE =
  "A login needs a majority. For this host's files and hooks, run the command as root, without --user or ETCDCTL_USER.";

type Caller = Pick<Invocation, 'globals' | 'deps'>;

/** The view of the endpoint that reaches the most members. Undefined if none responds, or if they are etcd servers. */
export async function readClusterView(
  invocation: Invocation,
  endpoints = invocation.globals.endpoints,
): Promise<ClusterViewResponse | undefined> {
  const view = await askEndpoints(withoutLogin(invocation), endpoints);
  return view ?? (invocation.globals.user === '' ? undefined : await askEndpoints(invocation, endpoints));
}

/** A login would wait for a majority. */
function withoutLogin({ globals, deps }: Caller): Invocation {
  return new Invocation([], undefined, { ...globals, user: '' }, deps);
}

async function askEndpoints(invocation: Invocation, endpoints: readonly string[]) {
  const ask = async (endpoint: string) => {
    const client = await invocation.createClient([endpoint], TIMEOUT_MS);
    return await client.clusterView(endpoint).finally(() => client.close());
  };
  const results = await Promise.allSettled(endpoints.slice(0, MAX_ENDPOINTS).map(ask));
  const reached = ({ members }: ClusterViewResponse) => members.filter((one) => one.isConnected).length;
  return results
    .flatMap((result) => (result.status === 'fulfilled' ? result.value : []))
    .sort((a, b) => reached(b) - reached(a))[0];
}

/** Names the missing members in one line. Undefined unless the endpoints are known to lack a majority. */
export async function findLostMajority(
  caller: Caller,
  endpoints = caller.globals.endpoints,
): Promise<string | undefined> {
  const view = await askEndpoints(withoutLogin(caller), endpoints);
  const text = view && describeLostMajority(view);
  return text && printableLine(text);
}

/** Returns the error of a command, with the missing members in front if the cluster has no majority. */
export async function explainFailure(invocation: Invocation, error: unknown): Promise<unknown> {
  const code = codeOf(error);
  // A login that times out counts as an unavailable endpoint.
  const isTimeout = code === 'deadline_exceeded' || code === 'unavailable';
  const mayBeOutage = code === undefined || code === 'failed_precondition' || isTimeout;
  // A command that fails without a message has already printed its reasons.
  if (!mayBeOutage || exitCodeOf(error) !== EXIT.error || messageOf(error) === '') return error;
  const cause = await findLostMajority(invocation);
  if (cause === undefined) return error;
  const effect = isTimeout
    ? 'The request has timed out. If it was a write, it may still be applied.'
    : messageOf(error);
  const { user, endpoints } = invocation.globals;
  const isLocalLogin = user !== '' && endpoints.every((endpoint) => parseUnixUrl(endpoint) !== undefined);
  return failure([cause, effect, ...(isLocalLogin ? [LOGIN_ADVICE] : []), ...MAJORITY_ADVICE].join('\n'));
}

/** Prints the warning of a command that keeps trying, and then the missing members if the cluster has no majority. */
export async function warnOfOutage(caller: Caller, line: string): Promise<void> {
  await caller.deps.stderr(line);
  const cause = await findLostMajority(caller);
  if (cause !== undefined) await caller.deps.stderr(`${cause}\n`);
}
