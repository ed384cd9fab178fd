// Which certificates nginx presents for which host names.
import { HOST_NAME, type Site } from '../served-names.ts';
import { childrenOf, modulesOf, type NginxConfiguration, type NginxStatement } from './configuration.ts';
import { resolveFrom, type Snapshot } from './files.ts';
import { parseListen, socketKey } from './listeners.ts';

/** In the path of a certificate, these variables stand for the name that the client has asked for. */
const REQUESTED_NAME = /\$(?:ssl_server_name\b|\{ssl_server_name\})/g;
const NO_FIXED_PATH = /^(?:data|engine|store):|\$|^$/;

/** The servers of one address. */
interface Listener {
  readonly servers: NginxStatement[];
  /** One `listen` with `ssl` is enough for all servers of the address. */
  isTls: boolean;
  /** A server without a certificate presents that of this one. */
  defaultServer: NginxStatement;
  /** By name or wildcard, the first server that has it. nginx ignores the others. */
  readonly owners: Map<string, NginxStatement>;
}

/** `configuration` has to be complete. Rejects beyond the limits of `snapshot`. */
export async function findSites(
  configuration: NginxConfiguration,
  snapshot: Snapshot,
): Promise<readonly Site[]> {
  const located = new Map<string, string>();
  const locate = async (value = ''): Promise<string | undefined> => {
    if (NO_FIXED_PATH.test(value)) return undefined;
    const path = resolveFrom(configuration.directory, value);
    if (!located.has(path))
      located.set(path, (await snapshot.destinationAt(path).catch(() => undefined)) ?? path);
    return located.get(path);
  };
  const sites: Site[] = [];
  // In `mail`, `server_name` is only the name in the greeting.
  for (const module of modulesOf(configuration).filter(({ name }) => name !== 'mail')) {
    const inheriting = (name: string) => {
      const inherited = childrenOf(module, name);
      return (server: NginxStatement): readonly NginxStatement[] => {
        const own = childrenOf(server, name);
        return own.length > 0 ? own : inherited;
      };
    };
    const [certificatesOf, keysOf] = [inheriting('ssl_certificate'), inheriting('ssl_certificate_key')];
    const rejectionOf = inheriting('ssl_reject_handshake');
    if (childrenOf(module, 'server').every((server) => certificatesOf(server).length === 0)) continue;
    for (const { servers, isTls, defaultServer, owners } of await listenersOf(module, snapshot))
      for (const server of isTls ? servers : []) {
        await snapshot.step();
        if (rejectionOf(server)[0]?.args[0] === 'on') continue;
        const stated = namesOf(server);
        const own = stated.filter((name) => owners.get(name) === server);
        const names = own.filter((name) => HOST_NAME.test(name));
        const hasWildcard = own.some((name) => name.startsWith('*.') || name.endsWith('.*'));
        const serves = hasWildcard ? (name: string) => serverFor(name, owners) === server : undefined;
        // Keys may supply a regular expression, and running one could take any time.
        const hasUnknownNames =
          stated.every((name) => name === '') || stated.some((name) => name === '_' || /^[~$]/.test(name));
        const holder = certificatesOf(server).length > 0 ? server : defaultServer;
        for (const [index, statement] of certificatesOf(holder).entries()) {
          const statements = [
            statement,
            ...childrenOf(server, 'server_name'),
            ...childrenOf(server, 'listen'),
          ];
          const dests = [...new Set(statements.flatMap(({ dest }) => dest ?? []))];
          const paths = [statement.args[0], keysOf(holder)[index]?.args[0]];
          const add = async (site: Pick<Site, 'names' | 'serves'>, requested = '$a'): Promise<void> => {
            const [certificate, key] = paths.map((path) => path?.replace(REQUESTED_NAME, () => requested));
            const found = await locate(certificate);
            if (found !== undefined)
              sites.push({ ...site, certificate: found, key: await locate(key), hasUnknownNames, dests });
          };
          if (paths[0]?.includes('$') !== true) await add({ names, serves });
          else
            for (const name of names) {
              await snapshot.step();
              await add({ names: [name] }, name);
            }
        }
      }
  }
  return sites;
}

async function listenersOf(module: NginxStatement, snapshot: Snapshot): Promise<Iterable<Listener>> {
  const listeners = new Map<string, Listener>();
  for (const server of childrenOf(module, 'server'))
    for (const { args } of childrenOf(server, 'listen')) {
      const names = namesOf(server);
      await snapshot.step(1 + names.length);
      const listen = parseListen(args);
      const address = listen === undefined ? (args[0] ?? '') : socketKey({ ...listen, port: listen.first });
      const listener: Listener = listeners.getOrInsertComputed(address, () => ({
        servers: [],
        isTls: false,
        defaultServer: server,
        owners: new Map(),
      }));
      listener.servers.push(server);
      listener.isTls ||= args.includes('ssl') || args.includes('quic');
      if (args.includes('default_server') || args.includes('default', 1)) listener.defaultServer = server;
      for (const name of names) if (!listener.owners.has(name)) listener.owners.set(name, server);
    }
  return listeners.values();
}

/** `.example.com` is short for `example.com` and `*.example.com`. */
function namesOf(server: NginxStatement): readonly string[] {
  return childrenOf(server, 'server_name')
    .flatMap(({ args }) => args.map((name) => name.toLowerCase()))
    .flatMap((name) => (name.startsWith('.') ? [name.slice(1), `*${name}`] : name));
}

/** nginx prefers the exact name, then the longest leading wildcard, and then the longest trailing one. */
function serverFor(name: string, owners: Listener['owners']): NginxStatement | undefined {
  const labels = name.split('.');
  const cuts = [...labels.keys()].slice(1);
  const leading = cuts.map((at) => `*.${labels.slice(at).join('.')}`);
  const trailing = cuts.map((at) => `${labels.slice(0, -at).join('.')}.*`);
  return [name, ...leading, ...trailing].map((pattern) => owners.get(pattern)).find(Boolean);
}
