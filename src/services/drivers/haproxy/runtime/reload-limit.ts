// HAProxy kills an old worker, and with it its connections, at the reload after `mworker-max-reloads` reloads.
import { withDeadline } from '../../../../lib/io/index.ts';
import type { OperatingSystem, ProcessInfo } from '../../../os/operating-system.ts';
import type { ServiceWarning } from '../../../types.ts';
import type { HaproxyConfiguration } from '../configuration/configuration.ts';
import { findDirectives } from '../configuration/document.ts';
import type { Version } from '../configuration/version.ts';
import type { Connector } from './connection.ts';

/** The first warning comes this many reloads ahead. */
const WARNING_RELOADS = 10;
const SOCKET_TIMEOUT_MS = 1_000;

/**
 * Warns if the coming reload brings the oldest worker close to the limit: once ahead, once at the last reload that it
 * survives, and when it is killed. Needs the master socket, because only the master counts the reloads.
 */
export async function findReloadLimitWarnings(
  main: ProcessInfo,
  { after }: Pick<HaproxyConfiguration, 'after'>,
  { os, connector }: { readonly os: OperatingSystem; readonly connector: Connector },
  signal: AbortSignal,
): Promise<readonly ServiceWarning[]> {
  // Without an old worker, a reload needs no further request.
  if ((await os.processes.children(main.pid)).length < 2) return [];
  const connection = await withDeadline(os.clock, SOCKET_TIMEOUT_MS, signal, (deadline) =>
    connector.connect(main, deadline),
  );
  const list = connection.master?.list;
  const [oldest] = list?.oldWorkers.toSorted((a, b) => b.reloads - a.reloads) ?? [];
  if (list === undefined || oldest === undefined) return [];

  const stated = findDirectives(after, ['mworker-max-reloads']).at(-1)?.line.words[1];
  const limit = stated === undefined ? defaultLimit(list.version) : Number(stated);
  const remaining = limit - oldest.reloads;
  // The limit is NaN if a variable states it.
  if (!(remaining <= WARNING_RELOADS)) return [];
  const when =
    remaining <= 0 ? 'this reload' : remaining === 1 ? 'the next reload' : `${remaining} more reloads`;
  const verb = remaining > 1 ? 'close' : 'closes';
  const text = `its old worker ${oldest.pid} still has connections, and ${when} ${verb} them: to keep them, set mworker-max-reloads above ${limit} in the global section`;
  return [{ text, path: undefined, fingerprint: `reload limit ${oldest.pid} ${Math.min(remaining, 2)}` }];
}

/** Seen in 2.6, 3.0, 3.2 and 3.4. HAProxy's changelog has the change in 3.3. */
function defaultLimit({ major, minor }: Version): number {
  return major > 3 || (major === 3 && minor >= 3) ? 50 : Number.POSITIVE_INFINITY;
}
