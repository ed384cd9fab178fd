import { parseServerAddress } from '../../../lib/index.js';
import type { Targets } from '../drain/targets.js';
import { Unobservable } from '../drain/unobservable.js';
import type { Configuration, Statement } from './configuration.js';

/** Stands for the value of a variable that can be anything. */
const ANY = '\0';
const MAX_VALUES = 1_000;
const MAX_NESTING = 8;
const VARIABLE = /\$(?:\{(\w+)\}|(\w+))/;
/** These begin with a slash, and so end a host. */
const PATH_VARIABLES = ['uri', 'request_uri', 'document_uri'];
const MAP_PARAMETERS = ['hostnames', 'volatile'];

/**
 * Returns the places from which nginx sends requests to the targets: a `proxy_pass` or the like that names one, and the
 * upstreams that list one and that such a directive can select. `configuration` must have all directives.
 */
export async function findRoutes(configuration: Configuration, targets: Targets): Promise<readonly string[]> {
  const { upstreams, passes, assignments } = index(configuration.statements);
  const routes: string[] = [];
  const hosts = new Set<string>();
  for (const [target, directive] of passes)
    for (const url of expand(target, assignments, MAX_NESTING)) {
      const [, scheme = '', host = ''] = /^(?:([^/]*):\/\/)?([^/]*)/.exec(url.toLowerCase()) ?? [];
      hosts.add(host);
      const address = parseServerAddress(host.replace(/(?<=:\d+)\0.*/, ''), scheme.endsWith('s') ? 443 : 80);
      if (address !== undefined && !upstreams.has(host) && (await targets.includes(address)))
        routes.push(directive);
    }
  const prefixes = [...hosts]
    .filter((host) => host.includes(ANY))
    .map((host) => host.slice(0, host.indexOf(ANY)));
  for (const [name, servers] of upstreams) {
    if (!hosts.has(name) && !prefixes.some((prefix) => name.startsWith(prefix))) continue;
    for (const [text = '', ...parameters] of servers) {
      const address = parameters.includes('down') ? undefined : parseServerAddress(text, 80);
      if (address === undefined) continue;
      const isSrv = parameters.some((parameter) => parameter.startsWith('service='));
      const peers = isSrv ? undefined : await targets.match(address);
      if (peers === undefined && parameters.includes('resolve'))
        throw new Unobservable(`upstream ${name} gets its servers from a name server of its own`);
      if (peers?.length) routes.push(`upstream ${name}`);
    }
  }
  return routes;
}

function index(statements: readonly Statement[]) {
  /** By name, the arguments of their servers. */
  const upstreams = new Map<string, (readonly string[])[]>();
  /** By target, a directive that passes requests to it. */
  const passes = new Map<string, string>();
  /** By variable, the values that it can be given. */
  const assignments = new Map<string, Set<string>>();
  const assign = (variable = '', value = ANY): void => {
    const name = variable.slice(1).toLowerCase();
    assignments.set(name, (assignments.get(name) ?? new Set()).add(value));
  };
  const visit = ({ name, args, block }: Statement): void => {
    const [first = ''] = args;
    if (block === undefined) {
      if (name === 'set') assign(first, args[1]);
      else if (name.endsWith('_pass')) passes.set(first, name);
    } else if (name === 'upstream') {
      const servers = block.filter((child) => child.name === 'server').map((child) => child.args);
      upstreams.set(first.toLowerCase(), [...(upstreams.get(first.toLowerCase()) ?? []), ...servers]);
    } else if (name === 'map' || name === 'geo' || name === 'split_clients') {
      for (const entry of block)
        if (!MAP_PARAMETERS.includes(entry.name)) assign(args.at(-1), entry.args[0] ?? '');
    } else block.forEach(visit);
  };
  statements.forEach(visit);
  return { upstreams, passes, assignments };
}

/** The texts that a value with variables can stand for. */
function expand(
  text: string,
  assignments: ReadonlyMap<string, ReadonlySet<string>>,
  nesting: number,
): readonly string[] {
  const match = VARIABLE.exec(text);
  if (match === null) return [text];
  const before = text.slice(0, match.index);
  const name = (match[1] ?? match[2] ?? '').toLowerCase();
  if (PATH_VARIABLES.includes(name) || /(?:^|[^:/])\/(?!\/)/.test(before)) return [before];
  const values = assignments.get(name);
  if (values === undefined || nesting === 0) return [before + ANY];
  const after = text.slice(match.index + match[0].length);
  const texts: string[] = [];
  for (const value of values) {
    texts.push(...expand(before + value + after, assignments, nesting - 1));
    if (texts.length > MAX_VALUES) return [before + ANY];
  }
  return texts;
}
