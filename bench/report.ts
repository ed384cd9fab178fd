export interface Row {
  readonly name: string;
  readonly unit: string;
  readonly confetd: number | undefined;
  /** The program that confetd is compared with, and its value. */
  readonly baseline: string | undefined;
  readonly baselineValue: number | undefined;
  /** confetd's cost divided by the other program's, as the median of all rounds. The cost of a rate is its inverse. */
  readonly ratio: number | undefined;
  readonly isMain: boolean;
}

export interface Figure {
  readonly name: string;
  readonly unit: string;
  readonly better: 'higher' | 'lower';
  /** Whether `npm run bench -- quick` measures the figure, and bench/results.md shows it in bold. */
  readonly isMain?: true;
}

export interface Failure {
  readonly name: string;
  /** The program that failed. */
  readonly kind: string;
  readonly reason: string;
}

/** Results that aren't single figures of confetd and etcd. */
export interface TextTable {
  readonly header: readonly string[];
  readonly rows: readonly (readonly string[])[];
  /** The results of each round, from which the cells are calculated, by measurement. */
  readonly rounds?: Readonly<Record<string, readonly unknown[]>>;
}

export class Report {
  readonly #figures = new Map<string, { figure: Figure; values: Map<string, Map<number, number>> }>();
  readonly #tables: TextTable[] = [];
  readonly #failures: Failure[] = [];
  /** The round of the figures that follow: ratios compare figures of the same round. Those of round 0 don't count. */
  round = 1;

  add(figure: Figure, kind: string, value: number): void {
    if (!Number.isFinite(value)) throw new Error(`${figure.name}: ${value} is not a number`);
    if (this.round === 0) return;
    const known = this.#figures.get(figure.name) ?? {
      figure,
      values: new Map<string, Map<number, number>>(),
    };
    this.#figures.set(figure.name, known);
    const rounds = known.values.get(kind) ?? new Map<number, number>();
    known.values.set(kind, rounds.set(this.round, value));
  }

  addTable(textTable: TextTable): void {
    this.#tables.push(textTable);
  }

  failed(name: string, kind: string, reason: string): void {
    if (this.#failures.some((known) => known.name === name && known.kind === kind)) return;
    this.#failures.push({ name, kind, reason });
    process.stderr.write(`${name} (${kind}) failed: ${reason}\n`);
  }

  /** Whether nothing could be measured. */
  get isEmpty(): boolean {
    return this.#figures.size === 0 && this.#tables.length === 0;
  }

  get tables(): readonly TextTable[] {
    return this.#tables;
  }

  get failures(): readonly Failure[] {
    return this.#failures;
  }

  rows(): Row[] {
    return [...this.#figures.values()].map(({ figure, values }) => {
      const ours = values.get('confetd') ?? new Map<number, number>();
      const [baseline, theirs = new Map<number, number>()] =
        [...values].find(([kind]) => kind !== 'confetd') ?? [];
      const ratios = figure.better === 'lower' ? pairedRatios(ours, theirs) : pairedRatios(theirs, ours);
      const ratio = Number.isFinite(median(ratios)) ? median(ratios) : undefined;
      const confetd = ours.size > 0 ? median([...ours.values()]) : undefined;
      return {
        name: figure.name,
        unit: figure.unit,
        confetd,
        baseline,
        baselineValue: theirs.size > 0 ? median([...theirs.values()]) : undefined,
        ratio,
        isMain: figure.isMain ?? false,
      };
    });
  }

  /** All values by figure, kind and round. */
  rounds(): Record<string, Record<string, Record<string, number>>> {
    return Object.fromEntries(
      [...this.#figures].map(([name, { values }]) => [
        name,
        Object.fromEntries([...values].map(([kind, rounds]) => [kind, Object.fromEntries(rounds)])),
      ]),
    );
  }

  print(): void {
    process.stdout.write(figureTable(this.rows()));
    for (const textTable of this.#tables) process.stdout.write(table(textTable.header, textTable.rows));
    for (const { name, kind, reason } of this.#failures) {
      process.stdout.write(`not measured: ${name} (${kind}): ${reason}\n`);
    }
  }
}

/** Formats the figures for the terminal, beside the ratios of an earlier run if there are any. */
export function figureTable(rows: readonly Row[], earlier?: Readonly<Record<string, number>>): string {
  if (rows.length === 0) return '';
  const cells = rows.map((row) => [
    `${row.name} [${row.unit}]`,
    format(row.confetd),
    row.baselineValue === undefined ? '–' : `${row.baseline} ${format(row.baselineValue)}`,
    formatRatio(row.ratio),
    ...(earlier === undefined ? [] : [formatRatio(earlier[row.name])]),
  ]);
  const recorded = earlier === undefined ? [] : ['recorded'];
  return table(['', 'confetd', 'compared with', 'ratio (less is better)', ...recorded], cells);
}

/** The ratios of all rounds in which both succeeded. */
function pairedRatios(
  numerators: ReadonlyMap<number, number>,
  denominators: ReadonlyMap<number, number>,
): number[] {
  return [...numerators].flatMap(([round, value]) => {
    const other = denominators.get(round);
    if (other === undefined) return [];
    return [value === other ? 1 : value / other];
  });
}

export function median(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  const middle = Math.floor(sorted.length / 2);
  const upper = sorted[middle] ?? Number.NaN;
  return sorted.length % 2 === 1 ? upper : ((sorted[middle - 1] ?? upper) + upper) / 2;
}

export function format(value: number | undefined): string {
  if (value === undefined) return '–';
  if (value >= 1000) return Math.round(value).toLocaleString('en');
  if (Number.isInteger(value)) return String(value);
  return value.toPrecision(3);
}

/** Two significant digits, because more would only show noise. A division by zero gives no ratio. */
export function formatRatio(ratio: number | undefined): string {
  if (ratio === undefined || !Number.isFinite(ratio)) return '–';
  const digits = { minimumSignificantDigits: 2, maximumSignificantDigits: 2 };
  return ratio.toLocaleString('en', { ...digits, useGrouping: false });
}

/** Columns are as wide as their widest cell. All but the first are aligned to the right. */
function table(header: readonly string[], rows: readonly (readonly string[])[]): string {
  const all = [header, ...rows];
  const widths = header.map((_, column) => Math.max(...all.map((row) => row[column]?.length ?? 0)));
  const lines = all.map((row) =>
    row
      .map((cell, column) => {
        const width = widths[column] ?? 0;
        return column === 0 ? cell.padEnd(width) : cell.padStart(width);
      })
      .join('  ')
      .trimEnd(),
  );
  return `${lines.join('\n')}\n`;
}
