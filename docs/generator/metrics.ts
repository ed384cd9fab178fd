// docs/reference/metrics.md, from the registry.
import { registerCertificateMetrics } from '../../src/server/metrics/certificates.js';
import { registerClusterMetrics } from '../../src/server/metrics/cluster.js';
import { CallCounts } from '../../src/server/metrics/grpc-calls.js';
import { healthCounter } from '../../src/server/metrics/health.js';
import {
  registerMemberCounts,
  registerMetrics,
  registerSnapshotMetrics,
} from '../../src/server/metrics/member.js';
import type { Metric } from '../../src/server/metrics/metric.js';
import { registerProxyMetrics } from '../../src/server/metrics/proxy.js';
import { Registry } from '../../src/server/metrics/registry.js';
import { registerRenderMetrics } from '../../src/server/metrics/render.js';
import { registerClientTraffic, registerPeerTraffic } from '../../src/server/metrics/traffic.js';

/** Every metric, by name. Nothing is scraped, so the sources of the values aren't used. */
export function metricDefinitions(): readonly Metric[] {
  const registry = new Registry();
  const unused = {} as never;
  const member = { identity: { memberId: 1n } } as never;
  registerRenderMetrics(registry, unused, unused);
  registerMetrics(registry, member, unused, 0);
  registerMemberCounts(registry, member);
  registerClusterMetrics(registry, member, unused, unused);
  registerClientTraffic(registry, unused);
  registerPeerTraffic(registry, unused);
  registerCertificateMetrics(registry, undefined, undefined);
  registerSnapshotMetrics(registry, unused);
  registerProxyMetrics(registry, unused);
  healthCounter(registry);
  new CallCounts(registry, unused);
  return registry.metrics.toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

/** A metric is in the first section that matches its name. */
const SECTIONS = [
  {
    names: /^confetd_render_/,
    heading: 'Metrics of rendered files',
    text: '`resource` is the name in conf.d, and `dest` the path of the file. Only the first 2,000 files have series of their own. [States](states.md) explains `state` and `reason`.',
  },
  { names: /^confetd_hook_/, heading: 'Metrics of hooks' },
  { names: /^confetd_/, heading: 'Metrics of certificates, proxies and snapshots' },
  {
    names: /^/,
    heading: 'Metrics of the store',
    text: "These have etcd's names, with [some differences](compatibility/etcd.md). `/debug/vars` has the member's role, term and indexes as JSON.",
  },
];

function row({ name, labelNames = [], type, help }: Metric): string {
  const labels = labelNames.length === 0 ? '' : `{${labelNames.join(',')}}`;
  return `| \`${name}${labels}\` | ${type} | ${help.replaceAll(/--[\w-]+/g, '`$&`')} |\n`;
}

export function metricsPage(): string {
  const metrics = metricDefinitions();
  const sections = SECTIONS.map((section) => {
    const own = metrics.filter(({ name }) => SECTIONS.find(({ names }) => names.test(name)) === section);
    const text = section.text === undefined ? '' : `${section.text}\n\n`;
    return `## ${section.heading}\n${text}| name{labels} | type | meaning |\n|---|---|---|\n${own.map(row).join('')}`;
  });
  return `# Metrics
<!-- Generated from src/server/metrics/ by npm run docs. Don't edit. -->

\`/metrics\` serves these, and the usual \`process_*\` and \`nodejs_*\`. From the first scrape on, the event loop is sampled 100 times a second. Counters start at 0 when the member or the renderer starts. For Prometheus, alerts and Grafana, see [monitoring](../how-to/monitor.md).

${sections.join('\n')}`;
}
