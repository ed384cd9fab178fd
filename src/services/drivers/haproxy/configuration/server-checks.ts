import { SliceBudget, type Sliced } from '../../../../lib/index.ts';
import { argumentOf, type Line } from '../../../../lib/syntax/index.ts';
import { declaredBackends, declaredServers, type ServerTraits, traitsOfServer } from './declared-servers.ts';
import { findDirectives, inheritance, isBackendServer, nameOf, type Source, sectionsIn } from './document.ts';
import { parseTimeMs } from './time.ts';

const DEFAULT_INTERVAL = '2s';
/** Assumed for an interval that comes from a variable. */
const UNKNOWN_INTERVAL_MS = 10_000;
/** HAProxy may delay the first check of a server with a shorter interval by the interval of another server. */
const MIN_SPREAD_MS = 1_000;
const SERVERS_PER_SLICE = 500;

/** What the files say about whether a server gets requests, and about its health checks. */
export interface ConfiguredServer extends ServerTraits {
  /** The backend and the address. Unlike the name, these stay the same if a template numbers its servers. */
  readonly id: string;
  readonly backend: string;
  /** `BACKEND/SERVER`. */
  readonly name: string;
  readonly line: Line;
  /** The longest pause after a check that has passed. */
  readonly intervalMs: number;
  /** Whether the server, when it is loaded or enabled, needs a passed check to count as fully up. */
  readonly startsUnproven: boolean;
}

/** Lists the `server` lines, with the options that they get from `default-server`. */
export function* configuredServers(sources: readonly Source[]): Sliced<readonly ConfiguredServer[]> {
  const inherited = inheritance(sources);
  const intervalOf = intervalReader(sources);
  const loadsState = findDirectives(sources, ['load-server-state-from-file']).length > 0;
  const defaultsIn = ({ words }: Line) => (words[0] === 'default-server' ? words.slice(1) : []);
  const budget = new SliceBudget(SERVERS_PER_SLICE);
  const servers: ConfiguredServer[] = [];
  for (const section of sectionsIn(sources)) {
    const backend = nameOf(section);
    const defaults = (inherited.get(section) ?? []).flatMap((one) =>
      one.section.directives.flatMap(defaultsIn),
    );
    for (const line of section.lines) {
      if (budget.consume(1)) yield;
      defaults.push(...defaultsIn(line));
      if (!isBackendServer(section, line)) continue;
      const [, name, address, ...own] = line.words;
      const options = [...defaults, ...own];
      servers.push({
        id: `${backend} ${address}`,
        backend,
        name: `${backend}/${name}`,
        line,
        ...traitsOfServer(options),
        intervalMs: intervalOf(options, ['fastinter']),
        startsUnproven:
          !loadsState &&
          !options.includes('track') &&
          argumentOf(options, 'fall') !== '1' &&
          argumentOf(options, 'init-state') !== 'fully-up',
      });
    }
  }
  return servers;
}

/** Returns a function that says how long after a reload HAProxy begins the first check of `BACKEND/SERVER` at the latest. */
export function* firstCheckDelays(sources: readonly Source[]): Sliced<(server: string) => number> {
  const intervalOf = intervalReader(sources);
  const budget = new SliceBudget(SERVERS_PER_SLICE);
  const delays = new Map<string, number>();
  let longestMs = 0;
  for (const backend of declaredBackends(sources))
    for (const { name, words } of declaredServers(backend)) {
      const intervalMs = intervalOf(words, ['fastinter', 'downinter']);
      longestMs = Math.max(longestMs, intervalMs);
      if (intervalOf(words, []) >= MIN_SPREAD_MS) delays.set(`${backend.name}/${name}`, intervalMs);
      if (budget.consume(1)) yield;
    }
  return (server) => delays.get(server) ?? longestMs;
}

/** Returns a function that finds in a server's options the longest of `inter` and some `other` intervals. */
function intervalReader(sources: readonly Source[]) {
  const spreadPercent = Number(findDirectives(sources, ['spread-checks']).at(-1)?.line.words[1]) || 0;
  return (options: readonly string[], other: readonly string[]): number => {
    const timeOf = (keyword: string, fallback = '0'): number =>
      parseTimeMs(argumentOf(options, keyword) ?? fallback) ?? UNKNOWN_INTERVAL_MS;
    const times = [timeOf('inter', DEFAULT_INTERVAL), ...other.map((keyword) => timeOf(keyword))];
    return Math.max(...times) * (1 + spreadPercent / 100);
  };
}
