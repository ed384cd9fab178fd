import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { root } from '../distributions.js';
import { type Ratios, recordedRatios } from '../quick.js';
import { format, formatRatio, type Row, type TextTable } from '../report.js';
import type { Results } from '../results.js';
import { ratioChart } from './chart.js';
import { type PartName, SECTIONS } from './sections.js';

const PAGE = join(root, 'docs/benchmarks.md');
const CHART = join(root, 'docs/images/benchmarks.svg');
const CHART_TITLE = 'confetd’s cost ÷ the other program’s: less is better';
const CHART_LINK = `![${CHART_TITLE}](images/benchmarks.svg)`;

const INTRODUCTION = `# Benchmarks
confetd compared with etcd, and with confd and consul-template, which also render configuration files, each on the same machine.
`;

const METHOD = `The columns with the programs' names contain medians over all rounds. Every ratio is confetd’s cost divided by the other program’s, so less is better. For a rate, the cost is the time per request: 4,000 requests a second against etcd’s 8,000 give 2.0. The programs are measured in turn and share the processor with the clients. A difference of a few percent means nothing: the same program varies as much from run to run.

Figures that name a number of connections, and those of watches, are measured with etcd's Go client, clientv3, which can need more processor time than the server. The others use a client on \`node:http2\`. “Processor time” is the server's, for one request unless the section says otherwise. “Peak memory” is the most resident memory that the server had during the measurement, including the pages of its database file.

To repeat the measurements, install Go, build consul-template with \`test/support/peers/consul.sh\`, put confd 0.16.0 into \`~/.cache/confetd-peers/confd-0.16/\` or name it in \`CONFD\`, then run \`BENCH_ROUNDS=3 BENCH_LONG_ROUNDS=3 npm run bench\` on a machine that does nothing else. That takes about 70 minutes and rewrites this page. \`npm run bench -- kv\` measures only one part. All parts but “Footprint” run the npm package, or the executable that \`TEST_EXECUTABLE\` names; the last line of each section says which. The load average there includes that of the previous part. The values of all rounds are written to \`out/bench/\`.
`;

const QUICK = `## Short runs, with the data in memory
These are the ratios of \`npm run bench -- quick\`. Rendering is compared with confd, the rows of the npm package with an empty Node.js, and all others with etcd. The runs are short, the stores are small, and no write waits for a disk. Several are worse for confetd than those above: Node.js needs some seconds to compile the code that it runs most, and a disk hides differences in processor time.`;

/** A row of the part `reloads`: the change, both times, and confetd's as a share of confd's. */
const UNTIL_CLIENTS = /^\| ([^|]+) \| ([\d,.]+) ms \| ([\d,.]+) ms \| ([\d.]+) \|/;

/** Rewrites the section of this part, and the table and the chart of the main figures. Returns the page's path. */
export async function writePage(part: PartName, results: Results): Promise<string> {
  const page = await readFile(PAGE, 'utf8').catch(() => '');
  const written = withSection(page, part, results, recordedRatios());
  await writeFile(PAGE, written);
  await writeFile(CHART, renderChart(written));
  return PAGE;
}

/** The page with a new section for this part. The other sections stay as they are. */
export function withSection(page: string, part: PartName, results: Results, recorded: Ratios = {}): string {
  const sections = new Map(
    page
      .split(/^(?=## )/m)
      .slice(1)
      .map((section) => [/^## (.*)/.exec(section)?.[1], section.trimEnd()]),
  );
  sections.set(SECTIONS[part].title, renderSection(part, results));
  const inOrder = Object.values(SECTIONS).flatMap(({ title }) => sections.get(title) ?? []);
  const rows = mainFigures(inOrder.join('\n'));
  const header = ['', 'unit', 'confetd', 'compared with', 'ratio'];
  const summary = rows.length > 0 ? [CHART_LINK, markdown({ header, rows })] : [];
  return `${[INTRODUCTION, ...summary, METHOD, ...inOrder, ...quickSection(recorded)].map((text) => text.trimEnd()).join('\n\n')}\n`;
}

function quickSection(recorded: Ratios): readonly string[] {
  const rows = Object.entries(recorded).map(([name, ratio]) => [name, formatRatio(ratio)]);
  return rows.length === 0 ? [] : [QUICK, markdown({ header: ['', 'ratio'], rows })];
}

/** The times until a change reaches the clients, and the rows of all sections whose names are bold. */
function mainFigures(sections: string): readonly (readonly string[])[] {
  let baseline = '';
  return sections.split('\n').flatMap((line) => {
    const [, change, ours, theirs, share] = UNTIL_CLIENTS.exec(line) ?? [];
    if (change !== undefined) return [[change, 'ms', `${ours}`, `confd: ${theirs}`, `${share}`]];
    const [title = '', unit = '', confetd = '', baselineValue, ratio = '–'] = line.slice(2, -2).split(' | ');
    if (ratio === 'ratio') baseline = baselineValue ?? '';
    const [, name] = /^\*\*(.*)\*\*$/.exec(title) ?? [];
    if (name === undefined) return [];
    if (baselineValue === undefined) return [[name, unit, confetd, '–', ratio]];
    // In a table with several other programs, each cell names its own.
    const prefix = baseline === 'compared with' ? '' : `${baseline}: `;
    return [[name, unit, confetd, `${prefix}${baselineValue}`, ratio]];
  });
}

function renderSection(part: PartName, results: Results): string {
  const { machine, versions, medians, tables, values, failures } = results;
  const { title, about } = SECTIONS[part];
  const all = [...(medians.length > 0 ? [figures(medians)] : []), ...tables];
  const missing = failures.map(
    ({ name, kind, reason }) => `Not measured: ${name} (${kind}): ${reason.replace(/\n.*/s, '')}.`,
  );
  return [`## ${title}\n${about}`, ...all.map(markdown), ...missing, environment()].join('\n\n');

  function environment(): string {
    const date = new Intl.DateTimeFormat('en-GB', { dateStyle: 'long', timeZone: 'UTC' });
    const programs = Object.entries(versions).map(([name, version]) => `${name} ${version}`);
    const counts = [
      ...Object.values(values).map(({ confetd = {} }) => Object.keys(confetd).length),
      ...tables.flatMap(({ rounds = {} }) => Object.values(rounds).map(({ length }) => length)),
    ];
    const [min, max] = counts.length > 0 ? [Math.min(...counts), Math.max(...counts)] : [1, 1];
    const rounds = `${min === max ? '' : `${min} to `}${max} round${max === 1 ? '' : 's'}`;
    return [
      `Measured on ${date.format(new Date(machine.at))} in ${rounds}: ${programs.join(', ')}`,
      `Node.js ${machine.node.slice(1)}`,
      machine.kernel.replace('version ', ''),
      `${machine.cores} cores (${machine.cpu})`,
      `${machine.memoryGiB} GiB of memory`,
      `${machine.fdatasyncMs} ms for a synced write`,
      `a load average of ${machine.loadAverageBefore[0]} before.`,
    ].join(', ');
  }
}

function figures(rows: readonly Row[]): TextTable {
  const { baseline } = rows.find((row) => row.baseline !== undefined) ?? {};
  const header = ['', 'unit', 'confetd', ...(baseline === undefined ? [] : [baseline, 'ratio'])];
  const cells = rows.map(({ name, isMain, unit, confetd, baselineValue, ratio }) => [
    isMain ? `**${name}**` : name,
    unit,
    format(confetd),
    ...(baseline === undefined ? [] : [format(baselineValue), formatRatio(ratio)]),
  ]);
  return { header, rows: cells };
}

/** Columns in which every cell begins with a digit are aligned to the right. */
function markdown({ header, rows }: TextTable): string {
  const isNumber = (column: number): boolean => rows.every((row) => /^[\d–]/.test(row[column] ?? '–'));
  const rule = header.map((_, column) => (column > 0 && isNumber(column) ? '--:' : '---'));
  return [header, rule, ...rows].map((cells) => `| ${cells.join(' | ')} |`).join('\n');
}

function renderChart(page: string): string {
  const ratios = mainFigures(page).map(([name = '', , , , ratio]) => [name, Number(ratio)] as const);
  return ratioChart(
    CHART_TITLE,
    ratios.filter(([, ratio]) => ratio > 0),
  );
}
