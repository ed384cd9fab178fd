import { createHash, hash as digestOf } from 'node:crypto';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { ConfetdError } from '../../lib/index.ts';
import type { Clock } from '../../lib/io/index.ts';
import { findFiles, readCurrentBytes, TOML_EXTENSION } from './directory.ts';

/** The directories of a configuration, and which of their files count. */
const PARTS: Readonly<Record<string, (path: string) => boolean>> = {
  'conf.d': (path) => TOML_EXTENSION.test(path),
  services: (path) => TOML_EXTENSION.test(path),
  templates: () => true,
  helpers: (path) => /\.c?js$/i.test(path) && !path.includes('node_modules/'),
};
const DIGEST_LENGTH = 12;
/** Only tells people which file differs. A longer digest would help to guess a password in the file. */
const FILE_DIGEST_LENGTH = 4;
/** Files are read synchronously, for at most this long at a time. */
const SLICE_MS = 4;
const MAX_FILE_BYTES = 16 << 20;

/**
 * Identifies the contents of conf.d, templates, helpers and services by 12 hexadecimal digits. Hosts with the same files have the
 * same digest, whatever their paths, times and modes. Hidden files and backups don't count, and one that can't be read counts by its
 * name. `onFile` gets a line for each file, such as `3f9a conf.d/web.toml`. Never rejects.
 */
export async function configDigest(
  confdir: string,
  clock: Clock,
  templateSet = '',
  onFile?: (line: string) => void,
): Promise<string> {
  const hash = createHash('sha256').update(templateSet);
  let sliceStartMs = clock.monotonicMs();
  for (const [part, counts] of Object.entries(PARTS)) {
    if (part === 'templates' && templateSet !== '') continue;
    const { files } = await findFiles(join(confdir, part), counts).catch(() => ({ files: [] }));
    for (const path of files) {
      const content = readCurrentBytes(join(confdir, part, path), MAX_FILE_BYTES);
      hash.update(`${part}/${path}\0${typeof content === 'string' ? '' : content.length}\0`);
      if (typeof content !== 'string') hash.update(content);
      onFile?.(`${digestOf('sha256', content).slice(0, FILE_DIGEST_LENGTH)} ${part}/${path}`);
      if (clock.monotonicMs() - sliceStartMs < SLICE_MS) continue;
      await clock.yield();
      sliceStartMs = clock.monotonicMs();
    }
  }
  return hash.digest('hex').slice(0, DIGEST_LENGTH);
}

/**
 * Like {@link configDigest}, for a directory that a user has named.
 * @throws `usage` if it has no conf.d that can be read.
 */
export async function requireConfigDigest(...args: Parameters<typeof configDigest>): Promise<string> {
  const [confdir] = args;
  await readdir(join(confdir, 'conf.d')).catch((cause: unknown) => {
    throw new ConfetdError('usage', `expected a directory with a conf.d that can be read: ${confdir}`, {
      cause,
    });
  });
  return await configDigest(...args);
}

/**
 * The templates that count for {@link configDigest}, by their paths in CONFDIR/templates.
 * @throws if there are none, or if any can't be read, which must not look like a deletion.
 */
export async function readTemplateFiles(confdir: string): Promise<ReadonlyMap<string, Buffer>> {
  const directory = join(confdir, 'templates');
  const { files, problems } = await findFiles(directory, () => true);
  if (problems[0]) throw new ConfetdError('usage', `${problems[0].file}: ${problems[0].message}`);
  if (files.length === 0) throw new ConfetdError('usage', `${directory} has no templates: check --confdir`);
  return new Map(
    files.map((path) => {
      const content = readCurrentBytes(join(directory, path), MAX_FILE_BYTES);
      if (typeof content === 'string')
        throw new ConfetdError('usage', `${join(directory, path)}: ${content}`);
      return [path, content];
    }),
  );
}
