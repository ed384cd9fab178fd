import type { Distribution } from '../distributions.ts';
import { format, formatRatio, type TextTable } from '../report.ts';
import type { Metric, Samples } from './samples.ts';

interface FootprintRow {
  readonly name: string;
  readonly unit: string;
  /** The program that does the same work. */
  readonly peer: string;
  readonly isMain?: true;
}

const BOTH = 'etcd and confd';

export const ROWS = {
  replace: { name: 'one-shot that replaces a file', unit: 'ms', peer: 'confd', isMain: true },
  create: { name: 'one-shot that writes a new file', unit: 'ms', peer: 'confd', isMain: true },
  replaceFromEtcd: { name: 'one-shot that replaces a file, with keys from etcd', unit: 'ms', peer: 'confd' },
  put: { name: 'put from the command line', unit: 'ms', peer: 'etcdctl', isMain: true },
  idleCpu: { name: 'idle member that renders: processor time', unit: 'ms/s', peer: BOTH },
  idleWakeUps: { name: 'idle member that renders: wake-ups', unit: '1/s', peer: BOTH },
  idleMemory: { name: 'idle member that renders: resident memory', unit: 'MiB', peer: BOTH },
  idlePrivateMemory: { name: 'idle member that renders: private memory', unit: 'MiB', peer: BOTH },
  idleThreads: { name: 'idle member that renders: threads', unit: 'threads', peer: BOTH },
  renderOnlyMemory: { name: 'idle render-only host: resident memory', unit: 'MiB', peer: 'confd' },
  renderOnlyPrivateMemory: { name: 'idle render-only host: private memory', unit: 'MiB', peer: 'confd' },
  start: { name: 'start with 1,000 resources', unit: 'ms', peer: 'confd' },
} as const satisfies Record<Metric, FootprintRow>;

/** The figures of one distribution. With `hasMainFigures`, the page repeats some of its rows at the top. */
export function footprintTable(
  samples: Samples,
  { name, nodeVersion }: { readonly name: Distribution['name']; readonly nodeVersion: string },
  hasMainFigures: boolean,
): TextTable {
  const node = `Node.js of the ${name}` as const;
  const rows = (Object.entries(ROWS) as [Metric, FootprintRow][]).map(([metric, row]) => {
    const peer = samples.median(metric, 'peer');
    return [
      hasMainFigures && row.isMain ? `**${row.name}**` : row.name,
      row.unit,
      format(samples.median(metric, name)),
      peer === undefined ? '–' : `${row.peer}: ${format(peer)}`,
      formatRatio(samples.ratio(metric, name)),
      format(samples.median(metric, node)),
    ];
  });
  const header = [`the ${name}`, 'unit', 'confetd', 'compared with', 'ratio', `empty Node.js ${nodeVersion}`];
  return { header, rows, rounds: samples.values };
}
