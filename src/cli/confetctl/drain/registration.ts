// What `register` waits for between the removal of its key and the stop of its server.

import { ASKING_READS, hasPermissions, roleAdvice } from '../../../fleet/index.ts';
import { messageOf } from '../../../lib/index.ts';
import { sleep, unlessAborted } from '../../../lib/io/index.ts';
import { printableLine } from '../../../lib/text/index.ts';
import { ExitError, failure } from '../../exit-error.ts';
import type { HostFlags } from '../hosts/flags.ts';
import { NO_HOSTS } from '../hosts/reports.ts';
import {
  type KnownFleet,
  prepareRequest,
  RequestDenial,
  selectHosts,
  whyUnmatched,
} from '../hosts/request.ts';
import type { Invocation } from '../invocation/command.ts';
import { requestDrain } from './request.ts';
import { whyUnverified } from './unverified.ts';
import { drainAdvice, whyUndrained } from './wait.ts';

/** Timeout for the renderers to apply the removal; their reloads may be rate-limited. */
const RENDER_TIMEOUT_MS = 15_000;

export interface Removal extends HostFlags {
  readonly key: string;
  /** Undefined if the store didn't respond, and 0 if the key was gone already. */
  readonly revision: number | undefined;
  /** Those of the server; empty if they aren't known. */
  readonly addresses: readonly string[];
  readonly timeoutMs: number;
  /** The minimum time from the removal on, if the server has been drained, and if it hasn't. */
  readonly minMs: { readonly drained: number; readonly undrained: number };
  readonly requestTimeoutMs: number;
}

type Server = Pick<Removal, 'key' | 'addresses' | keyof HostFlags>;

/**
 * Returns a function that warns, once, if the drain is bound to fail, so that the operator learns of it long before the
 * server stops. If the store doesn't answer, the next call asks again.
 */
export function earlyDrainWarning(invocation: Invocation, server: Server): () => Promise<void> {
  let isKnown = false;
  return async () => {
    if (isKnown) return;
    try {
      await prepare(invocation, server);
      isKnown = true;
    } catch (error) {
      if (isKnown || !(error instanceof ExitError)) return;
      isKnown = true;
      const line = `${server.key}: warning: the server won't be drained when it stops: ${error.message}`;
      await invocation.deps.stderr(`${printableLine(line)}\n`);
    }
  };
}

/** @throws {ExitError} If the hosts can't be asked to drain the server. Any other error is the store's. */
async function prepare(
  invocation: Invocation,
  { key, addresses, ...selection }: Server,
): Promise<KnownFleet> {
  if (addresses.length === 0)
    throw failure("the value isn't a TCP address: name the server with --drain-address HOST:PORT");
  const denial = failure(`this user may not ask the hosts; ${roleAdvice(key)}`);
  if (!(await hasPermissions(await invocation.client(), { read: ASKING_READS, readwrite: [] }))) throw denial;
  const pattern = await selectHosts(invocation, selection);
  return await prepareRequest(invocation, 'drain', pattern).catch((error: unknown) => {
    throw error instanceof RequestDenial ? denial : error;
  });
}

/**
 * Drains a server whose key has been removed. If that fails, warns, and waits until the renderers at all endpoints have
 * applied the removal. Returns as soon as the signal aborts.
 */
export async function drainRemoved(
  invocation: Invocation,
  removal: Removal,
  signal: AbortSignal,
): Promise<void> {
  const { deps, globals } = invocation;
  const { key, revision, minMs } = removal;
  const startMs = deps.clock.monotonicMs();
  const problem = await tryToDrain(invocation, removal, signal).catch((error) =>
    notDrained(messageOf(error)),
  );
  if (signal.aborted) return;
  const [warning, ...advice] = problem ?? [];
  const result = warning === undefined ? 'drained' : `warning: ${warning}`;
  for (const line of [result, ...advice]) await deps.stderr(`${printableLine(`${key}: ${line}`)}\n`);
  if (problem !== undefined && revision !== undefined && revision > 0)
    await Promise.all(globals.endpoints.map((endpoint) => waitUntilRendered(endpoint, revision)));
  const endMs = startMs + (problem === undefined ? minMs.drained : minMs.undrained);
  await sleep(deps.clock, endMs - deps.clock.monotonicMs(), signal);

  async function waitUntilRendered(endpoint: string, revision: number): Promise<void> {
    const client = await invocation.createClient([endpoint], removal.requestTimeoutMs);
    try {
      await unlessAborted(
        client.renderWait(revision, RENDER_TIMEOUT_MS, { keys: [Buffer.from(key, 'utf8')] }),
        signal,
      );
    } catch {
      // etcd has no renderer, and a host that is down needs none.
    } finally {
      client.close();
    }
  }
}

/** A warning, and the lines that say what to do. */
type WarningLines = readonly [string, ...string[]];

function notDrained(reason: string, advice: readonly string[] = []): WarningLines {
  return [`not drained, so requests may fail: ${reason}`, ...advice];
}

/** Resolves with a problem if the server may still be in use. */
async function tryToDrain(
  invocation: Invocation,
  { key, revision, addresses, hosts, local, timeoutMs }: Removal,
  signal: AbortSignal,
): Promise<WarningLines | undefined> {
  if (revision === undefined) return notDrained("the key couldn't be removed");
  const fleet = await prepare(invocation, { key, addresses, hosts, local });
  if (fleet.hosts.length === 0) return notDrained(NO_HOSTS);
  const removal = revision > 0 && { revision, change: { keys: [key], since: revision } };
  const request = { hosts: fleet.pattern, ...removal, addresses: [...addresses], stopsAnyway: true };
  const replies = await requestDrain(invocation, fleet, request, { timeoutMs, signal });
  for (const { name, answer } of replies.answered) {
    // The drain has already warned of a backend that is down.
    if (!answer.applied?.findings?.includes('emptied') || answer.downBackends !== undefined) continue;
    const line = `warning: ${name}: this was the last server of an upstream or backend, so its requests fail`;
    await invocation.deps.stderr(`${printableLine(line)}\n`);
  }
  const reason = whyUndrained(replies, timeoutMs) ?? whyUnmatched(fleet);
  if (reason !== undefined) return notDrained(reason, drainAdvice(invocation, replies));
  const [unverified] = whyUnverified(replies, request);
  return unverified === undefined ? undefined : [unverified];
}
