import { lookup, resolveSrv } from 'node:dns/promises';
import { closeSync, constants } from 'node:fs';
import { hostname, networkInterfaces } from 'node:os';
import { openFile, readToEnd, withEntry } from '../../lib/fs/index.js';
import { ConfetdError, systemCode } from '../../lib/index.js';
import { byteText } from '../../lib/text/index.js';
import type { Lookup, LookupResult, Resolver } from './lookups.js';

/** Maximum size of a file that a template reads. */
const MAX_FILE_BYTES = 4 * 1024 * 1024;

/** Performs lookups on this host's network and disk. */
export const nodeResolver: Resolver = { resolve };

async function resolve(request: Lookup, signal: AbortSignal): Promise<LookupResult> {
  switch (request.type) {
    case 'address':
      return emptyIfNotFound(async () =>
        (await lookup(request.host, { all: true })).map(({ address }) => address),
      );
    case 'service':
      return emptyIfNotFound(async () =>
        (await resolveSrv(`_${request.service}._${request.proto}.${request.domain}`)).map(
          ({ name, port, priority, weight }) => ({ target: name, port, priority, weight }),
        ),
      );
    case 'interface':
      return (networkInterfaces()[request.name] ?? []).map(({ address }) => address);
    case 'hostname':
      return hostname();
    case 'file-exists':
      return exists(request.path);
    case 'file':
      return readContents(request.path, signal);
  }
}

/** Returns an empty list for a name that doesn't exist. */
async function emptyIfNotFound<T>(query: () => Promise<readonly T[]>): Promise<readonly T[]> {
  try {
    return await query();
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
    // If a symbolic link was rejected as unsafe, it is unknown whether the file exists.
    if (error instanceof ConfetdError) throw error;
    return false;
  }
}

async function readContents(path: string, signal: AbortSignal): Promise<string> {
  const { file } = openFile(path, constants.O_RDONLY);
  try {
    return byteText(await readToEnd(file, MAX_FILE_BYTES, signal));
  } finally {
    closeSync(file);
  }
}
