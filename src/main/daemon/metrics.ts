import { logsIn } from '../../config/index.js';
import { openMetricsListeners } from '../../server/index.js';
import type { RendererClient } from '../threads/renderer/client.js';
import type { DaemonContext } from './context.js';
import { admitsAllAccounts, metricsUrls } from './listeners.js';
import type { DaemonServer } from './server.js';

/** Listens on --metrics-addr and --listen-metrics-urls. */
export async function serveMetrics(
  { member, registry, ownProblems, tls }: DaemonServer,
  renderer: RendererClient | undefined,
  { flags, clock, log, lifecycle }: DaemonContext,
): Promise<void> {
  const [address, urls] = [flags['metrics-addr'], metricsUrls(flags)];
  const access = { hasStoreCredentials: logsIn(flags), hasAdminGroup: !admitsAllAccounts(flags) };
  const options = { render: renderer, member, registry, ownProblems, clock, log, ...access };
  for (const listener of await openMetricsListeners(address, urls, options, tls)) lifecycle.add(listener);
}
