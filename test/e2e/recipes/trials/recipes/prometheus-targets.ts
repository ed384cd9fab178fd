import type { Trials } from '../types.ts';
import prometheus from './prometheus.ts';

const targets = (...ports: number[]) =>
  JSON.stringify([{ targets: ports.map((port) => `localhost:${port}`) }]);

export default (): Trials => ({
  recipe: 'prometheus-targets',
  unit: 'prometheus.service',
  version: prometheus().version,
  setup: `echo 'scrape_configs: [{ job_name: all, file_sd_configs: [{ files: [targets/*.json, targets/*.yml] }] }]' \\
    >/etc/prometheus/prometheus.yml`,
  files: {
    first: { dest: '/etc/prometheus/targets/first.json', content: targets(1) },
    second: {
      dest: '/etc/prometheus/targets/second.yml',
      content: null,
      resource: 'check_cmd = "true {{.src}}"',
    },
    stray: { dest: '/etc/prometheus/targets/stray.yaml', content: '[]' },
  },
  ask: `curl -sm 5 localhost:9090/api/v1/targets | jq -r '.data.activeTargets[].labels.instance' | cut -d : -f 2 | sort`,
  serves: '1',
  delayMs: 12_000,
  trials: [
    { kind: 'add', name: 'a target', change: { first: targets(1, 2) }, serves: '1 2' },
    { kind: 'change', name: 'a target', change: { first: targets(1, 3) }, serves: '1 3' },
    { kind: 'remove', name: 'a target', change: { first: targets(3) }, serves: '3' },
    {
      kind: 'role',
      name: 'a new file in YAML',
      change: { second: '- targets: [localhost:4]\n' },
      serves: '3 4',
    },
    { kind: 'bad', name: 'a syntax error', change: { first: '[{' }, says: /JSON/ },
    { kind: 'remove', name: 'a file', change: { second: null }, serves: '3' },
    { kind: 'rollback', name: 'a syntax error, with the check turned off', change: { second: '[{' } },
    {
      kind: 'add',
      name: 'a target in a file that no pattern matches',
      change: { stray: targets(5) },
      outcome: 'unverified',
      says: /file_sd_configs/,
    },
  ],
});
