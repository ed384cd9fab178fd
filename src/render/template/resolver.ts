import { lookup, resolveSrv } from 'node:dns/promises';
import { closeSync, constants } from 'node:fs';
import { hostname, networkInterfaces } from 'node:os';
import { ConfetdError, systemCode } from '../../lib/index.js';
import { openFile, readToEnd, withEntry } from '../../lib/node/index.js';
import { byteText } from '../../lib/text/index.js';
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
      return exists(wanted.path);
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

function exists(path: string): boolean {
  try {
    return withEntry(path, { follow: true }, ({ stats }) => stats !== undefined);
  } catch (error) {
    // A link that is refused says nothing about the file.
    if (error instanceof ConfetdError) throw error;
    return false;
  }
}

async function contents(path: string, signal: AbortSignal): Promise<string> {
  const { file } = openFile(path, constants.O_RDONLY);
  try {
    return byteText(await readToEnd(file, MAX_FILE_BYTES, signal));
  } finally {
    closeSync(file);
  }
}
