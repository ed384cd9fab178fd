import { join } from 'node:path';
import { readdir } from '../../lib/fs/index.js';
import { findTomlFiles } from './directory.js';
import { isHelperFile } from './helper-files.js';

/** What npm and editors put among the helpers. */
const EXPECTED_AMONG_HELPERS = /^\.|^package(?:-lock)?\.json$/;

/**
 * Returns a line for each file in conf.d, services and helpers that isn't read because of its name. Never rejects,
 * since loading the configuration reports a directory that can't be read.
 */
export async function describeSkippedFiles(confdir: string): Promise<readonly string[]> {
  const lines: string[] = [];
  for (const part of ['conf.d', 'services']) {
    const { skipped } = await findTomlFiles(join(confdir, part)).catch(() => ({ skipped: [] }));
    for (const path of skipped)
      lines.push(`skipped ${join(confdir, part, path)}: its name doesn't end in .toml`);
  }
  for (const entry of await readdir(join(confdir, 'helpers'), { withFileTypes: true }).catch(() => [])) {
    const { name } = entry;
    if (!entry.isDirectory() && !isHelperFile(name) && !EXPECTED_AMONG_HELPERS.test(name))
      lines.push(`skipped ${join(confdir, 'helpers', name)}: its name doesn't end in .js or .cjs`);
  }
  return lines;
}
