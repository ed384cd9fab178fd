// Which key nginx uses with which certificate.
import { normalize } from 'node:path';
import type { KeyPair } from '../../types.ts';
import { childrenOf, modulesOf, type NginxConfiguration, type NginxStatement } from './configuration.ts';
import { resolveFrom, type Snapshot } from './files.ts';

const VARIABLE = /\$(?:\{(\w+)\}|(\w+))/;
/** Values that name no file, or that leave the whole path to a variable. */
const NO_PATH = /^(?:data|engine|store):|^\$(?:\{\w+\}|\w+)$/;

/** Absolute paths, which may have variables. */
type Paths = Pick<KeyPair, 'certificate' | 'key'>;

/**
 * Returns the pairs that include one of the destinations, which `snapshot` has to know. With a variable in either path,
 * the workers read both files for each handshake, and `findWorkers` returns their account.
 */
export async function findKeyPairs(
  configuration: NginxConfiguration,
  dests: readonly string[],
  snapshot: Snapshot,
  findWorkers: () => Promise<KeyPair['reader']>,
): Promise<readonly KeyPair[]> {
  const changed = new Set(dests);
  const locate = async (path: string | undefined): Promise<string | undefined> => {
    await snapshot.step();
    return path && ((await snapshot.destinationAt(path).catch(() => undefined)) ?? path);
  };
  const pairs: KeyPair[] = [];
  const add = async (paths: Paths, reading?: Omit<KeyPair, keyof Paths>): Promise<void> => {
    const [certificate, key] = [await locate(paths.certificate), await locate(paths.key)];
    if (changed.has(certificate ?? '') || changed.has(key ?? ''))
      pairs.push({ certificate, key, ...reading });
  };

  const stated = findStatedPairs(configuration);
  for (const { paths } of stated.filter(({ hasVariables }) => !hasVariables)) await add(paths);
  const variable = stated.filter(({ hasVariables }) => hasVariables);
  if (variable.length === 0) return pairs;
  // A file that has a purpose of its own may be in the same directory.
  const named = new Set<string | undefined>();
  for (const path of namedPaths(configuration.statements, configuration.directory))
    named.add(await locate(path));
  const reader = await findWorkers();
  const reading = { isReadLate: true, ...(reader && { reader }) };
  for (const { paths } of variable) {
    // Its other half may be any file, but the workers have to read it.
    await add({ certificate: ifFixed(paths.certificate), key: ifFixed(paths.key) }, reading);
    for (const dest of dests.filter((one) => !named.has(one))) {
      await snapshot.step();
      for (const values of [match(paths.certificate, dest), match(paths.key, dest)])
        if (values !== undefined)
          await add({ certificate: fill(paths.certificate, values), key: fill(paths.key, values) }, reading);
    }
  }
  return pairs;
}

/** A server inherits the certificates and the keys separately, and pairs them in order. */
function findStatedPairs(
  configuration: NginxConfiguration,
): readonly { paths: Paths; hasVariables: boolean }[] {
  const toPath = (value: string): string | undefined =>
    value === '' || NO_PATH.test(value) ? undefined : resolveFrom(configuration.directory, value);
  const found = new Map<string, { paths: Paths; hasVariables: boolean }>();
  for (const module of modulesOf(configuration)) {
    const inheriting = (name: string) => {
      // A server whose own key was left out would seem to inherit another.
      const inherited = configuration.isComplete ? childrenOf(module, name) : [];
      return (server: NginxStatement): readonly string[] => {
        const own = childrenOf(server, name);
        return (own.length > 0 ? own : inherited).map(({ args }) => args[0] ?? '');
      };
    };
    const [certificatesOf, keysOf] = [inheriting('ssl_certificate'), inheriting('ssl_certificate_key')];
    for (const server of childrenOf(module, 'server')) {
      const [certificates, keys] = [certificatesOf(server), keysOf(server)];
      if (!configuration.isComplete && certificates.length !== keys.length) continue;
      const hasVariables = [...certificates, ...keys].some((value) => VARIABLE.test(value));
      for (const [index, certificate] of certificates.entries()) {
        const pair = {
          paths: { certificate: toPath(certificate), key: toPath(keys[index] ?? '') },
          hasVariables,
        };
        found.set(JSON.stringify(pair), pair);
      }
    }
  }
  return [...found.values()];
}

/** The files of directives such as `ssl_client_certificate` and `proxy_ssl_certificate_key`. */
export function* namedPaths(
  statements: readonly NginxStatement[],
  directory: string,
  names = /ssl_\w*certificate/,
): Generator<string> {
  for (const {
    name,
    args: [value = '$a'],
    block,
  } of statements) {
    if (block !== undefined) yield* namedPaths(block, directory, names);
    else if (names.test(name) && !VARIABLE.test(value)) yield resolveFrom(directory, value);
  }
}

function ifFixed(path: string | undefined): string | undefined {
  return path === undefined || VARIABLE.test(path) ? undefined : path;
}

/** The variable of a pattern with the value that makes it the path. Only patterns with a single one are matched. */
function match(pattern: string | undefined, path: string): Readonly<Record<string, string>> | undefined {
  const [start = '', braced, plain, end, ...more] = normalize(pattern ?? '').split(VARIABLE);
  if (end === undefined || more.length > 0 || !path.startsWith(start) || !path.endsWith(end))
    return undefined;
  const value = path.slice(start.length, path.length - end.length);
  return value === '' || value.includes('/') ? undefined : { [braced ?? plain ?? '']: value };
}

/** Undefined if the pattern has another variable. */
function fill(pattern: string | undefined, values: Readonly<Record<string, string>>): string | undefined {
  const filled = pattern?.replace(new RegExp(VARIABLE, 'g'), (all, braced?: string, plain?: string) => {
    const name = braced ?? plain ?? '';
    return Object.hasOwn(values, name) ? (values[name] ?? all) : all;
  });
  return ifFixed(filled);
}
