import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import type { Reader } from './property.ts';

export const OUTPUT = { encoding: 'utf8', maxBuffer: 2 ** 30 } as const;

/** Returns a new directory, in which each file is named by its index. */
export function directoryOf(files: readonly string[]): string {
  const directory = mkdtempSync(join(tmpdir(), 'syntax-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  for (const [at, file] of files.entries()) writeFileSync(join(directory, String(at)), file);
  return directory;
}

/** `definition` defines the function `read(text)`. Maps become lists, because JavaScript would sort their names. */
export function pythonReader(python: string | undefined, definition: string): Reader {
  const program = `import json, sys
${definition}
def listed(data):
    if isinstance(data, dict): return {'map': [[name, listed(item)] for name, item in data.items()]}
    return [listed(item) for item in data] if isinstance(data, list) else data
def attempt(text):
    try: return listed(read(text))
    except Exception as error: return f'rejected: {error}'
json.dump([attempt(text) for text in json.load(sys.stdin.buffer)], sys.stdout, default=str)`;
  return (files) =>
    JSON.parse(execFileSync(python ?? '', ['-c', program], { ...OUTPUT, input: JSON.stringify(files) }));
}
