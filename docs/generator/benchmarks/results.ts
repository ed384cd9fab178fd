// Reads the tables that the benchmark has written to bench/results.md.
import { readFileSync } from 'node:fs';

/** A row of a table. It returns the cell of the column whose title begins with the argument. */
export type Row = (column: string) => string;

/** A figure of confetd beside that of another program. Both have their unit. */
export interface Comparison {
  readonly confetd: string;
  readonly peer: string;
  readonly peerValue: string;
  readonly ratio: string;
}

export class Results {
  readonly #text: string;

  constructor(text = readFileSync('bench/results.md', 'utf8')) {
    this.#text = text;
  }

  /** The programs and the machine of the run. */
  get setup(): string {
    const [, setup] = /^Unless a section says otherwise, we measured (.*)\.$/m.exec(this.#text) ?? [];
    if (setup === undefined) throw new Error('the results name no machine');
    return setup;
  }

  /** A table of a section as Markdown, by its position. */
  table(section: string, position = 0): string {
    const text = this.#text.split(`\n## ${section}\n`)[1]?.split('\n## ')[0];
    const table = text?.match(/(^\|.*\n)+/gm)?.[position];
    if (table === undefined) throw new Error(`the results lack "${section}": run that part`);
    return table.trimEnd();
  }

  rows(section: string, position = 0): readonly Row[] {
    const [header, ...body] = this.#cells(section, position);
    return body.map((cells) => (column) => {
      const cell = cells[header.findIndex((title) => title.startsWith(column))];
      if (cell === undefined) throw new Error(`"${section}" has no column "${column}"`);
      return cell;
    });
  }

  /** The row with this name in the section's first table, in which the peer's column precedes the ratio. */
  comparison(section: string, name: string): Comparison {
    const [header, ...body] = this.#cells(section, 0);
    const cells = body.find(([first]) => first === name) ?? [];
    const at = header.indexOf('ratio');
    const [confetd, other, ratio] = [cells[at - 2], cells[at - 1], cells[at]];
    if (confetd === undefined || other === undefined || ratio === undefined || !/^\d/.test(ratio))
      throw new Error(`"${section}" has no ratio for "${name}": run that part again`);
    const unit = header[1] === 'unit' ? ` ${cells[1]}`.replace(' 1/', '/') : '';
    // Where the rows have different peers, each cell names its own.
    const [value, peer = header[at - 1] ?? ''] = other.split(': ').reverse();
    return { confetd: `${confetd}${unit}`, peer, peerValue: `${value}${unit}`, ratio };
  }

  /** The cells of a table's header, and then those of each row. */
  #cells(section: string, position: number): readonly [readonly string[], ...(readonly string[])[]] {
    const [header = [], , ...body] = this.table(section, position)
      .replaceAll('**', '')
      .split('\n')
      .map((line) =>
        line
          .split('|')
          .slice(1, -1)
          .map((cell) => cell.trim()),
      );
    return [header, ...body];
  }
}
