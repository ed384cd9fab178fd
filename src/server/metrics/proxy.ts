import type { Registry } from '../metrics-registry/registry.ts';

/** Registers the metrics of a proxy. Returns the counts of dropped requests, for the caller to increase. */
export function registerProxyMetrics(
  registry: Registry,
  endpoints: { readonly all: readonly unknown[]; readonly available: readonly unknown[] },
): Record<'grpc' | 'http', number> {
  const name = 'confetd_proxy_members';
  const help = 'Client URLs of members: available or failed.';
  registry.gauge({ name, help, labelNames: ['state'] }, () => [
    [endpoints.available.length, { state: 'available' }],
    [endpoints.all.length - endpoints.available.length, { state: 'failed' }],
  ]);
  const dropped = { grpc: 0, http: 0 };
  const description = {
    name: 'confetd_proxy_requests_dropped_total',
    help: 'Requests that the store proxy rejected or could not forward.',
    labelNames: ['protocol'],
  };
  registry.counter(description, () =>
    Object.entries(dropped).map(([protocol, count]) => [count, { protocol }]),
  );
  return dropped;
}
