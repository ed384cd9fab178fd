import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { root } from '../distributions.ts';
import { format, formatRatio, type Row, type TextTable } from '../report.ts';
import type { Results } from '../results.ts';
import { SECTIONS, type SectionName } from './sections.ts';

const PAGE = join(root, 'bench/results.md');

const INTRODUCTION = `# Results of the benchmark
\`npm run bench\` writes this page. It has all figures of the parts that were run, and says what each part measures. [The benchmarks](../docs/benchmarks.md) have the main figures, and explain the ratios.
`;

const METHOD = `## How we measure
The last line of each section gives its number of rounds, the load average before it began, and the time that the disk then took for one synced write. **A load above the number of cores means that other work competed for the processor,** which makes the times longer and the ratios less exact.

The tables use these terms:
- A *put* writes a key, a *range* reads keys, and a *txn* is a transaction.
- A *member* is a process that holds a copy of the store.
- A *one-shot* is a run with \`--onetime\`, which renders the files once and exits.
- *p99* is the time within which 99 % of the requests or changes are complete.
- *Processor time* is the time of the server or daemon, including its store, for one request or change, unless the section says otherwise.
- *Resident memory* is all the RAM that a process uses, including the pages of its program and database files. *Peak memory* is its highest value during a measurement.
- *Private* or *anonymous memory* leaves out the pages of files, which the kernel can share between processes or drop.
- The unit *×* compares a program with itself under other conditions.

Rows about watches, and rows that name a number of connections, are measured with etcd's Go client, which can need more processor time than the server. The other rows use small clients written for Node.js.

You can [repeat the measurements](../docs/CONTRIBUTING.md#benchmarks) on your own machine.
`;

/** The last line of a section names the programs and the machine, unless they are those of most sections. */
const SETUP = /^(Measured on .*? ms\))(?:, with (.*))?\.$/m;
const USUAL_SETUP = /^Unless a section says otherwise, we measured (.*)\.$/m;

/** Rewrites the section of this part. Returns the page's path. */
export async function writePage(part: SectionName, results: Results): Promise<string> {
  const page = await readFile(PAGE, 'utf8').catch(() => '');
  await writeFile(PAGE, withSection(page, part, results));
  return PAGE;
}

/** The page with a new section for this part. The other sections stay as they are. */
export function withSection(page: string, part: SectionName, results: Results): string {
  const [, earlierSetup] = USUAL_SETUP.exec(page) ?? [];
  const sections = new Map(
    page
      .replace(new RegExp(SETUP, 'gm'), (_, start, setup = earlierSetup) => `${start}, with ${setup}.`)
      .split(/^(?=## )/m)
      .slice(1)
      .map((section) => [/^## (.*)/.exec(section)?.[1], section.trimEnd()]),
  );
  sections.set(SECTIONS[part].title, renderSection(part, results));
  const complete = Object.values(SECTIONS).flatMap(({ title }) => sections.get(title) ?? []);
  const usual = mostCommon(complete.flatMap((section) => SETUP.exec(section)?.[2] ?? []));
  const inOrder = complete.map((section) => section.replace(`, with ${usual}.`, '.'));
  const method = `${METHOD}\nUnless a section says otherwise, we measured ${usual}.`;
  return `${[INTRODUCTION, method, ...inOrder].map((text) => text.trimEnd()).join('\n\n')}\n`;
}

function mostCommon(items: readonly string[]): string | undefined {
  const count = (item: string): number => items.filter((other) => other === item).length;
  return [...items].sort((a, b) => count(b) - count(a))[0];
}

function renderSection(part: SectionName, results: Results): string {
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
    const setup = [
      ...programs,
      machine.kernel.replace('version ', ''),
      `${machine.cores} cores (${machine.cpu})`,
      `${machine.memoryGiB} GiB of memory`,
    ].join(', ');
    const load = `load ${machine.loadAverageBefore[0]}, synced write ${machine.fdatasyncMs} ms`;
    return `Measured on ${date.format(new Date(machine.at))} in ${rounds} (${load}), with ${setup}.`;
  }
}

/**
 * If the rows have different baselines, each cell names its own. A row that adds to an earlier one, such as
 * "puts: p99" after "puts", doesn't repeat that name.
 */
function figures(rows: readonly Row[]): TextTable {
  const baselines = [...new Set(rows.flatMap(({ baseline }) => baseline ?? []))];
  const isMixed = baselines.length > 1;
  const compared = isMixed ? ['compared with'] : baselines;
  const header = ['', 'unit', 'confetd', ...compared.flatMap((title) => [title, 'ratio'])];
  const cells = rows.map(({ name, isMain, unit, confetd, baseline, baselineValue, ratio }) => {
    const prefix = isMixed && baseline !== undefined ? `${baseline}: ` : '';
    const parent = rows.find((row) => name.startsWith(`${row.name}: `));
    const label = parent === undefined ? name : name.replace(`${parent.name}:`, '↳');
    return [
      isMain ? `**${name}**` : label,
      unit,
      format(confetd),
      ...(baselines.length === 0 ? [] : [`${prefix}${format(baselineValue)}`, formatRatio(ratio)]),
    ];
  });
  return { header, rows: cells };
}

/** Columns in which every cell begins with a digit are aligned to the right. */
function markdown({ header, rows }: TextTable): string {
  const isNumber = (column: number): boolean => rows.every((row) => /^[\d–]/.test(row[column] ?? '–'));
  const rule = header.map((_, column) => (column > 0 && isNumber(column) ? '--:' : '---'));
  return [header, rule, ...rows].map((cells) => `| ${cells.join(' | ')} |`).join('\n');
}
