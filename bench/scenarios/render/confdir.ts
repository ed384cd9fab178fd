import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

export interface Sample {
  /** Name of the resource, its template and its destination. */
  readonly name: string;
  /** The keys that the template can read; by default all. */
  readonly keys?: readonly string[];
  readonly template: string;
  /** The template language; by default Handlebars. */
  readonly engine?: 'hbs' | 'tmpl';
  /** Additional lines of the resource. */
  readonly settings?: readonly string[];
}

/** Writes conf.d/ and templates/ into `directory`. The destinations are files in `directory`/out. */
export async function writeConfdir(directory: string, samples: readonly Sample[]): Promise<void> {
  await Promise.all(
    ['conf.d', 'templates', 'out'].map((name) => mkdir(join(directory, name), { recursive: true })),
  );
  for (const { name, keys, template, engine = 'hbs', settings = [] } of samples) {
    const resource = [
      '[template]',
      `src = ${JSON.stringify(`${name}.${engine}`)}`,
      `dest = ${JSON.stringify(destination(directory, name))}`,
      ...(keys === undefined ? [] : [`keys = ${JSON.stringify(keys)}`]),
      ...settings,
    ];
    await writeFile(join(directory, 'conf.d', `${name}.toml`), `${resource.join('\n')}\n`);
    await writeFile(join(directory, 'templates', `${name}.${engine}`), template);
  }
}

export function destination(directory: string, name: string): string {
  return join(directory, 'out', name);
}
