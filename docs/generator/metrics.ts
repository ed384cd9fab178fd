// docs/reference/metrics.md, from the registry.

import { CallCounts } from '../../src/server/grpc/call-counts.ts';
import { healthCounter } from '../../src/server/methods/health-counter.ts';
import { registerCertificateMetrics } from '../../src/server/metrics/certificates.ts';
import { registerClusterMetrics } from '../../src/server/metrics/cluster.ts';
import {
  registerMemberCounts,
  registerMetrics,
  registerSnapshotMetrics,
} from '../../src/server/metrics/member.ts';
import { registerProblemMetric } from '../../src/server/metrics/problems.ts';
import { registerProxyMetrics } from '../../src/server/metrics/proxy.ts';
import { registerRenderMetrics } from '../../src/server/metrics/render.ts';
import { registerClientTraffic, registerPeerTraffic } from '../../src/server/metrics/traffic.ts';
import type { Metric } from '../../src/server/metrics-registry/metric.ts';
import { Registry } from '../../src/server/metrics-registry/registry.ts';

/** Every metric, by name. Nothing is scraped, so the sources of the values aren't used. */
export function metricDefinitions(): readonly Metric[] {
  const registry = new Registry();
  const unused = {} as never;
  const member = { identity: { memberId: 1n } } as never;
  registerRenderMetrics(registry, unused, unused);
  registerProblemMetric(registry, unused, unused);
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
    names: /^confetd_problem$/,
    heading: 'Problems',
    text: '`reason` is a [code](states.md), and `severity` is `critical` or `warning`. `subject` names a file, hook, rollout, list, other member or flag, or is empty.',
  },
  {
    names: /^confetd_render_/,
    heading: 'Metrics of rendered files',
    text: "The label `resource` is the name of the resource in conf.d, and `dest` is the path of the rendered file. The *source* is the backend from which confetd reads the keys.\n\nA file always has series of its own while it isn't up to date, has a warning, or holds a certificate that expires within 30 days. Of the other files, only the first 2,000 without `for_each` have series. The counters of a `for_each` are the sums over its files, and their `dest` is the one in conf.d, such as `/etc/nginx/sites/{{name}}.conf`.",
  },
  {
    names: /^confetd_hook_/,
    heading: 'Metrics of hooks',
    text: 'The label `hook` is the name of a [hook](../how-to/hooks.md), as `confetctl status` shows it.',
  },
  {
    names: /^confetd_/,
    heading: 'Metrics of certificates, store proxies and snapshots',
    text: 'The certificates here are those of the daemon itself, such as `--cert-file`.',
  },
  {
    names: /^/,
    heading: 'Metrics of the store',
    text: "Each member of the store serves these metrics under etcd's names, so that dashboards for etcd keep working. A few have [a different meaning](compatibility/etcd.md#dashboards-and-alerts). The path `/debug/vars` also shows, as JSON, whether the member is the leader, and its Raft term and indexes.",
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
    return `## ${section.heading}\n${section.text}\n\n| name{labels} | type | meaning |\n|---|---|---|\n${own.map(row).join('')}`;
  });
  return `# Metrics
<!-- Generated from src/server/metrics/ by npm run docs. Don't edit. -->

confetd serves metrics for Prometheus at \`/metrics\`, on its client port and on the address that you give with \`--metrics-addr\`. The [guide to monitoring](../how-to/troubleshoot.md#monitor-with-prometheus) shows how to scrape them, and has alerts and a dashboard.

If you watch only one metric, take \`confetd_problem\`.

Counters start at 0 whenever the store or the renderer that they describe starts. confetd also serves the usual \`process_*\` and \`nodejs_*\` metrics. The metric \`nodejs_eventloop_active_seconds_total\`, the time during which the store's thread was busy, takes the place of \`nodejs_eventloop_lag_*\`.

${sections.join('\n')}`;
}
