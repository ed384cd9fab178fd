// Tells from the sockets of an old worker which of its clients wait for a server: see docs/decisions/0033-draining.md.

import { firstIndex } from '../../lib/index.ts';
import type { Traffic } from '../os/operating-system.ts';

/** A worker passes data on within this time. */
const FORWARD_MS = 100;
/** The error of the kernel's times, and of reading them. */
const TOLERANCE_MS = 20;
/** A client that has sent data this recently may be in the middle of an upload. */
export const ACTIVE_MS = 1_000;
/** With more than this in its queue, a connection is taken for part of a download. */
const BACKLOG_BYTES = 16_384;

/** The connections of one worker at some time, by inode. */
export interface Reading {
  readonly connections: ReadonlyMap<number, Traffic>;
  readonly atMs: number;
}

/**
 * Counts the clients of a worker whose requests may not have reached a server. An old worker closes its idle
 * connections, so each client should have a connection to a server. A client of HTTP/2 can have several, which would
 * hide another client that has none, so the times of their data are compared as well.
 *
 * A reading isn't atomic: it may skip a connection, or have the two halves of a pair from different moments. So a
 * client has to be without a partner in time in both readings, whereas one that is too many counts in either.
 *
 * Beside long requests over HTTP/2, a client whose upload pauses can still be missed, especially in another network
 * namespace or after a restart of confetd.
 */
export function countUnpaired(
  readings: readonly [Reading, Reading],
  replacedAtMs: number | undefined,
): number {
  const [first, second] = [pair(readings[0], replacedAtMs), pair(readings[1], replacedAtMs)];
  const waiting = [...first.waiting].filter((inode) => second.waiting.has(inode));
  return Math.max(first.excess, second.excess, waiting.length);
}

function pair({ connections, atMs }: Reading, replacedAtMs: number | undefined) {
  // A download that the worker has buffered outlasts its connection to the server.
  const clients = [...connections].filter(([, one]) => one.isInbound && one.unsentBytes <= BACKLOG_BYTES);
  const servers = [...connections.values()].filter(
    (one) => !one.isInbound && one.unreadBytes <= BACKLOG_BYTES,
  );
  const hasSent = timeline(servers.flatMap(({ last }) => last?.sentMs ?? []));
  const hasReceived = timeline(servers.flatMap(({ last }) => last?.receivedMs ?? []));

  const isWaiting = ({ last }: Traffic): boolean => {
    if (last === undefined) return false;
    const { sentMs, receivedMs } = last;
    if (hasSent(receivedMs - TOLERANCE_MS, receivedMs + FORWARD_MS)) return false;
    if (receivedMs > atMs - ACTIVE_MS) return true;
    // A client of HTTP/2 also sends frames that aren't passed on, but has got a GOAWAY when its worker was replaced.
    if (replacedAtMs === undefined || sentMs >= replacedAtMs - TOLERANCE_MS) return false;
    const isAnswered = sentMs > receivedMs && hasReceived(sentMs - FORWARD_MS, sentMs + TOLERANCE_MS);
    return !isAnswered;
  };
  const waiting = new Set(clients.filter(([, one]) => isWaiting(one)).map(([inode]) => inode));
  return { excess: clients.length - servers.length, waiting };
}

/** Returns a function that says whether one of the times is in a range. */
function timeline(timesMs: readonly number[]): (fromMs: number, toMs: number) => boolean {
  const sorted = Float64Array.from(timesMs).sort();
  return (fromMs, toMs) =>
    (sorted[firstIndex(sorted, (atMs) => atMs >= fromMs)] ?? Number.POSITIVE_INFINITY) <= toMs;
}
