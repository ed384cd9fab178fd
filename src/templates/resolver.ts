import { Resolver as DnsClient } from 'node:dns/promises';
import { addAbortListener } from 'node:events';
import { closeSync, constants, readFileSync } from 'node:fs';
import { hostname, networkInterfaces } from 'node:os';
import pLimit from 'p-limit';
import { openFile, readToEnd, withEntry } from '../lib/fs/index.ts';
import { ConfetdError, defer, systemCode } from '../lib/index.ts';
import { byteText } from '../lib/text/index.ts';
import { FunctionError } from './function.ts';
import { findAddresses, findServices, type NameSources } from './host-names.ts';
import { type Lookup, type LookupResult, type LookupResults, type Resolver, serviceName } from './lookups.ts';
import { plain } from './phrase.ts';
import { SrvRecord } from './values.ts';

/** Maximum size of a file that a template reads. */
const MAX_FILE_BYTES = 4 * 1024 * 1024;
/** Each lookup of a name has a socket of its own. */
const MAX_CONCURRENT_NAMES = 64;
/** The next name server is asked after a second, so that one that is down doesn't use up the time of a lookup. */
const DNS_OPTIONS = { timeout: 1_000, tries: 3 };
/** See {@link NameSources.briefly}. */
const BRIEF_QUERY_MS = 2_000;
const DNS_ERRORS: Readonly<Record<string, string>> = {
  ESERVFAIL: 'the name server has failed (SERVFAIL)',
  EREFUSED: 'the name server refuses the query (REFUSED)',
  ECONNREFUSED: 'no name server can be reached',
  ETIMEOUT: 'no name server responds',
};

const limit = pLimit(MAX_CONCURRENT_NAMES);

/** Performs lookups on this host's network and disk. */
export const nodeResolver: Resolver = { resolve };

async function resolve(request: Lookup, signal: AbortSignal, last?: LookupResult): Promise<LookupResult> {
  switch (request.type) {
    case 'address':
      return withSources(signal, (sources) =>
        findAddresses(request, last as readonly string[] | undefined, sources),
      );
    case 'service':
      return withSources(signal, (sources) => findServices(serviceName(request), sources));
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

/** Runs one lookup with a new client, which has the current name servers and no cache. No query outlives the lookup. */
function withSources<T>(signal: AbortSignal, find: (sources: NameSources) => Promise<T>): Promise<T> {
  return limit(async () => {
    signal.throwIfAborted();
    const client = new DnsClient(DNS_OPTIONS);
    const cancel = (): void => client.cancel();
    using _ = addAbortListener(signal, cancel);
    return await find({
      hostname: hostname(),
      read: readIfPresent,
      addresses: (name, family) =>
        ask(signal, () => (family === 4 ? client.resolve4(name) : client.resolve6(name))),
      services: async (name) => {
        const records = await ask(signal, () => client.resolveSrv(name));
        return records.map((one) => new SrvRecord(one.name, one.port, one.priority, one.weight));
      },
      briefly: (query) => {
        const timer = setTimeout(cancel, BRIEF_QUERY_MS);
        return query.finally(() => clearTimeout(timer));
      },
    });
  });
}

/** Returns an empty list if the name server says that the name, or a record of this type, doesn't exist. */
async function ask<T>(signal: AbortSignal, query: () => Promise<readonly T[]>): Promise<readonly T[]> {
  signal.throwIfAborted();
  try {
    return await query();
  } catch (error) {
    const code = systemCode(error) ?? '';
    if (code === 'ENOTFOUND' || code === 'ENODATA') return [];
    const reason = DNS_ERRORS[code];
    throw reason === undefined ? error : new FunctionError(plain(reason), { cause: error });
  }
}

/** Synchronous, because the files are small and local, and the thread pool would make each lookup much slower. */
function readIfPresent(path: string): string {
  try {
    return readFileSync(path, 'latin1');
  } catch (error) {
    // Go also does without a file that it may not read.
    if (systemCode(error) === 'ENOENT' || systemCode(error) === 'EACCES') return '';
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

async function readContents(path: string, signal: AbortSignal): Promise<LookupResults['file']> {
  const { file, stats } = openFile(path, constants.O_RDONLY);
  using _ = defer(() => closeSync(file));
  const text = byteText(await readToEnd(file, MAX_FILE_BYTES, signal));
  return (stats.mode & constants.S_IROTH) === 0 ? { privateText: text } : text;
}
