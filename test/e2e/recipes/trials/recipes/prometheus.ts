import type { Trials } from '../types.ts';

const main = (...jobs: string[]) => `rule_files: [rules/*.yml]
scrape_configs: [${jobs.map((job) => `{ ${job} }`).join(', ')}]
`;
const rules = (name: string, expression = 'up') =>
  `groups: [{ name: all, rules: [{ record: ${name}, expr: "${expression}" }] }]\n`;
const SCRAPED = 'job_name: one, scrape_interval: 1s, static_configs: [{ targets: ["localhost:9090"] }]';
/** With metadata, the flush would take a second minute. */
const remoteWrite = (port: number) =>
  `${main(SCRAPED)}remote_write: [{ url: "http://127.0.0.1:${port}/write", metadata_config: { send: false } }]\n`;
/** Waits until one of Prometheus's own metrics is above 0. */
const awaitMetric = (name: string) =>
  `timeout 60 sh -c 'until curl -s localhost:9090/metrics | grep -q "^${name}[^ ]* [1-9]"; do sleep 0.5; done'`;

export default (): Trials => ({
  recipe: 'prometheus',
  unit: 'prometheus.service',
  version: `prometheus --version 2>&1 | awk 'NR == 1 { sub(/\\+.*/, "", $3); print "Prometheus", $3 }'`,
  probe: '{ command = "curl -s localhost:9090/api/v1/status/config | grep -q job_name", timeout = "2s" }',
  files: {
    main: { dest: '/etc/prometheus/prometheus.yml', content: main(SCRAPED) },
    rules: { dest: '/etc/prometheus/rules/site.yml', content: null },
    stray: { dest: '/etc/prometheus/stray/site.yml', content: null },
  },
  ask: `curl -sm 5 localhost:9090/api/v1/status/config | jq -r .data.yaml | sed -n 's/.*job_name: //p'
    curl -sm 5 localhost:9090/api/v1/rules | jq -r '.data.groups[].rules[].name'`,
  serves: 'one',
  data: {
    fill: awaitMetric('prometheus_tsdb_head_samples_appended_total'),
    directories: ['/var/lib/prometheus'],
  },
  trials: [
    {
      kind: 'add',
      name: 'a job',
      change: { main: main('job_name: one', 'job_name: two') },
      serves: 'one two',
    },
    {
      kind: 'change',
      name: 'a job',
      change: { main: main('job_name: one', 'job_name: three') },
      serves: 'one three',
    },
    { kind: 'remove', name: 'a job', change: { main: main('job_name: one') }, serves: 'one' },
    { kind: 'role', name: 'a file of rules', change: { rules: rules('first') }, serves: 'one first' },
    { kind: 'bad', name: 'an invalid expression', change: { rules: rules('second', 'sum(') }, says: /parse/ },
    { kind: 'remove', name: 'a file of rules', change: { rules: null }, serves: 'one' },
    {
      kind: 'bad',
      name: 'an unknown field',
      change: { main: main('job_name: one, bogus: 1') },
      says: /bogus/,
    },
    {
      kind: 'bad',
      name: 'a CA file that only root can read',
      before: 'install -m 600 /etc/ssl/certs/ca-certificates.crt /etc/root.crt',
      change: { main: main('job_name: secure, tls_config: { ca_file: /etc/root.crt }') },
      says: /can't read/,
    },
    { kind: 'rollback', name: 'a file that fails the probe', change: { main: main() } },
    { kind: 'add', name: 'a `remote_write` whose receiver is down', change: { main: remoteWrite(9998) } },
    {
      kind: 'change',
      name: 'the URL of that `remote_write`, which has a backlog',
      before: awaitMetric('prometheus_remote_storage_samples_retried_total'),
      change: { main: remoteWrite(9999) },
      after: 'curl -s localhost:9090/api/v1/status/config | grep -q :9999/write',
    },
    {
      kind: 'role',
      name: "rules that rule_files doesn't name",
      change: { stray: rules('stray') },
      outcome: 'unverified',
      says: /rule_files/,
    },
  ],
});
