import { lookup, resolveSrv } from 'node:dns/promises';
import { constants } from 'node:fs';
import { access, open } from 'node:fs/promises';
import { hostname, networkInterfaces } from 'node:os';
import { systemCode } from '../base/errors.js';
import { byteText } from '../base/text/byte-text.js';
import type { Lookup, LookupResult, Resolver } from './lookups.js';

/** Maximum size of a file that a template reads. */
const MAX_FILE_BYTES = 4 * 1024 * 1024;

/** Performs lookups on this host's network and disk. */
export const nodeResolver: Resolver = { resolve };

async function resolve(wanted: Lookup, signal: AbortSignal): Promise<LookupResult> {
  switch (wanted.type) {
    case 'address':
      return orNone(async () => (await lookup(wanted.host, { all: true })).map(({ address }) => address));
    case 'service':
      return orNone(async () =>
        (await resolveSrv(`_${wanted.service}._${wanted.proto}.${wanted.domain}`)).map(
          ({ name, port, priority, weight }) => ({ target: name, port, priority, weight }),
        ),
      );
    case 'interface':
      return (networkInterfaces()[wanted.name] ?? []).map(({ address }) => address);
    case 'hostname':
      return hostname();
    case 'file-exists':
      return access(wanted.path).then(
        () => true,
        () => false,
      );
    case 'file':
      return contents(wanted.path, signal);
  }
}

/** Returns an empty list for a name that doesn't exist. */
async function orNone<T>(ask: () => Promise<readonly T[]>): Promise<readonly T[]> {
  try {
    return await ask();
  } catch (error) {
    const code = systemCode(error);
    if (code === 'ENOTFOUND' || code === 'ENODATA') return [];
    throw error;
  }
}

async function contents(path: string, signal: AbortSignal): Promise<string> {
  // Without O_NONBLOCK, opening a named pipe would block until it has a writer.
  const file = await open(path, constants.O_RDONLY | constants.O_NONBLOCK);
  try {
    const stats = await file.stat();
    if (!stats.isFile()) throw new Error('not a regular file');
    if (stats.size > MAX_FILE_BYTES) throw new Error(`larger than ${MAX_FILE_BYTES} bytes`);
    return byteText(await file.readFile({ signal }));
  } finally {
    await file.close();
  }
}
