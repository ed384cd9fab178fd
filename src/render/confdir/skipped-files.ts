import { basename, join } from 'node:path';
import { readdir } from '../../lib/fs/index.ts';
import { findTomlFiles } from './directory.ts';
import { isHelperFile } from './helper-files.ts';

/** What npm and editors put among the helpers. */
const EXPECTED_AMONG_HELPERS = /^\.|^package(?:-lock)?\.json$/;

/** Backups, files that are turned off as `NAME.toml.off`, and documentation. */
const SKIPPED_ON_PURPOSE = /\.toml[._-]|[~#]$|^readme|\.md$/i;

/**
 * Returns a line for each file in conf.d, services and helpers that isn't read because of its name. Never rejects,
 * since loading the configuration reports a directory that can't be read.
 */
export async function describeSkippedFiles(confdir: string): Promise<readonly string[]> {
  const lines: string[] = [];
  for (const part of ['conf.d', 'services'])
    for (const path of await findNonToml(join(confdir, part))) lines.push(describeNonToml(path));
  for (const entry of await readdir(join(confdir, 'helpers'), { withFileTypes: true }).catch(() => [])) {
    const { name } = entry;
    if (!entry.isDirectory() && !isHelperFile(name) && !EXPECTED_AMONG_HELPERS.test(name))
      lines.push(`skipped ${join(confdir, 'helpers', name)}: its name doesn't end in .js or .cjs`);
  }
  return lines;
}

/**
 * Like {@link describeSkippedFiles}, for the files in conf.d that may be meant to be read. A skipped recipe or helper
 * needs no line, because whatever uses it fails.
 */
export async function describeMisnamedFiles(confdir: string): Promise<readonly string[]> {
  const paths = await findNonToml(join(confdir, 'conf.d'));
  return paths.filter((path) => !SKIPPED_ON_PURPOSE.test(basename(path))).map(describeNonToml);
}

async function findNonToml(directory: string): Promise<readonly string[]> {
  const { skipped } = await findTomlFiles(directory).catch(() => ({ skipped: [] }));
  return skipped.map((path) => join(directory, path));
}

function describeNonToml(path: string): string {
  return `skipped ${path}: its name doesn't end in .toml`;
}
