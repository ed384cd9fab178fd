import { logsIn } from '../../config/index.ts';
import { openMetricsListeners } from '../../server/index.ts';
import type { RendererClient } from '../threads/renderer/client.ts';
import type { DaemonContext } from './context.ts';
import { admitsAllAccounts, metricsUrls } from './listeners.ts';
import type { DaemonServer } from './server.ts';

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
