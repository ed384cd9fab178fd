import type { Distribution } from '../distributions.js';
import { format, type TextTable } from '../report.js';
import type { Metric, Samples } from './samples.js';

interface FootprintRow {
  readonly name: string;
  readonly unit: string;
  /** The program that does the same work. */
  readonly peer: string;
  /** An upper limit, and what it applies to. */
  readonly target?: {
    readonly limit: number;
    readonly of: 'times Node.js' | 'times the peer' | 'above Node.js' | 'the value';
  };
  readonly isMain?: true;
}

const BOTH = 'etcd and confd';

export const ROWS = {
  replace: {
    name: 'one-shot that replaces a file',
    unit: 'ms',
    peer: 'confd',
    target: { limit: 2.3, of: 'times Node.js' },
    isMain: true,
  },
  create: {
    name: 'one-shot that writes a new file',
    unit: 'ms',
    peer: 'confd',
    target: { limit: 2.1, of: 'times Node.js' },
    isMain: true,
  },
  replaceFromEtcd: { name: 'one-shot that replaces a file, with keys from etcd', unit: 'ms', peer: 'confd' },
  put: {
    name: 'put from the command line',
    unit: 'ms',
    peer: 'etcdctl',
    target: { limit: 2.2, of: 'times Node.js' },
    isMain: true,
  },
  idleCpu: {
    name: 'idle member that renders: processor time',
    unit: 'ms/s',
    peer: BOTH,
    target: { limit: 0.4, of: 'times the peer' },
  },
  idleWakeUps: { name: 'idle member that renders: wake-ups', unit: '1/s', peer: BOTH },
  idleMemory: {
    name: 'idle member that renders: resident memory',
    unit: 'MiB',
    peer: BOTH,
    target: { limit: 1.4, of: 'times the peer' },
  },
  idleThreads: {
    name: 'idle member that renders: threads',
    unit: 'threads',
    peer: BOTH,
    target: { limit: 10, of: 'the value' },
  },
  renderOnlyMemory: {
    name: 'idle render-only host: resident memory',
    unit: 'MiB',
    peer: 'confd',
    target: { limit: 48, of: 'above Node.js' },
  },
  start: {
    name: 'start with 1,000 resources',
    unit: 'ms',
    peer: 'confd',
    target: { limit: 1.5, of: 'times the peer' },
  },
} as const satisfies Record<Metric, FootprintRow>;

const divide = (first: number, second: number): number => first / second;

/** The figures of one distribution. With `hasMainFigures`, the page repeats some of its rows at the top. */
export function footprintTable(
  samples: Samples,
  { name, nodeVersion }: { readonly name: Distribution['name']; readonly nodeVersion: string },
  hasMainFigures: boolean,
): TextTable {
  const node = `Node.js of the ${name}` as const;

  const againstTarget = (metric: Metric, { target, unit, peer }: FootprintRow): readonly string[] => {
    if (target === undefined) return ['–', '–'];
    const [value, suffix] = (
      {
        'times Node.js': [samples.paired(metric, name, node, divide), '× Node.js'],
        'times the peer': [samples.paired(metric, name, 'peer', divide), `× ${peer}`],
        'above Node.js': [samples.paired(metric, name, node, (a, b) => a - b), `${unit} above Node.js`],
        'the value': [samples.median(metric, name), unit],
      } as const
    )[target.of];
    if (value === undefined) return ['–', `≤ ${target.limit}`];
    return [
      `${format(value)} ${suffix}`,
      `≤ ${target.limit}: ${value <= target.limit ? 'reached' : 'missed'}`,
    ];
  };

  const rows = (Object.entries(ROWS) as [Metric, FootprintRow][]).map(([metric, row]) => {
    const peer = samples.median(metric, 'peer');
    const timesBetter = samples.paired(metric, 'peer', name, divide);
    return [
      hasMainFigures && row.isMain ? `**${row.name}**` : row.name,
      row.unit,
      format(samples.median(metric, name)),
      peer === undefined ? '–' : `${row.peer}: ${format(peer)}`,
      // A program that never wakes up has no ratio.
      timesBetter !== undefined && Number.isFinite(timesBetter) ? timesBetter.toFixed(2) : '–',
      format(samples.median(metric, node)),
      ...againstTarget(metric, row),
    ];
  });
  const header = [
    `the ${name}`,
    'unit',
    'confetd',
    'compared with',
    'times better',
    `empty Node.js ${nodeVersion}`,
    'result',
    'target',
  ];
  return { header, rows, rounds: samples.values };
}
