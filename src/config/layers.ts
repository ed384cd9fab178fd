// Converts --backend, and the flags of the backends, to layers.

import { describeOrigin, type FlagOrigin, type FlagValues } from '../lib/flags/index.ts';
import { ConfetdError } from '../lib/index.ts';
import { BACKEND_FLAGS, BACKENDS } from './confd-flags.ts';
import { UNSUPPORTED_BACKENDS } from './unsupported-backends.ts';

export type Backend = (typeof BACKENDS)[number];
type BackendFlag = keyof typeof BACKEND_FLAGS;
type BackendSettings = FlagValues<typeof BACKEND_FLAGS>;

/** One --backend, with the flags that apply to it. The others have their defaults. */
export interface Layer extends BackendSettings {
  readonly backend: Backend;
  /** What follows the equals sign; '' if there is none. It replaces `node` or `file` where the backend has these. */
  readonly location: string;
}

interface Layered {
  readonly layers: readonly Layer[];
}

const ADDRESS = ['node', 'scheme', 'srv-domain', 'srv-record'] as const;
const TLS = ['client-cert', 'client-key', 'client-ca-keys', 'client-insecure'] as const;
const LOGIN = ['basic-auth', 'username', 'password'] as const;
const VAULT_LOGIN = ['auth-token', 'auth-type', 'app-id', 'user-id', 'role-id', 'secret-id', 'path'] as const;

const FLAGS_OF: Readonly<Record<Backend, readonly BackendFlag[]>> = {
  // A one-shot run and a proxy reach the member as a client.
  embedded: [...TLS, ...LOGIN, 'auth-token'],
  etcdv3: [...ADDRESS, ...TLS, ...LOGIN],
  etcd: [...ADDRESS, ...TLS, ...LOGIN],
  env: [],
  file: ['file', 'filter'],
  directory: [],
  command: [],
  consul: [...ADDRESS, ...TLS, ...LOGIN, 'auth-token'],
  redis: [...ADDRESS, ...TLS, ...LOGIN, 'separator'],
  vault: [...ADDRESS, ...TLS, ...LOGIN, ...VAULT_LOGIN],
};

/** The flags that a LOCATION replaces. */
const LOCATING: readonly BackendFlag[] = ['node', 'srv-domain', 'srv-record', 'file'];
/** A secret must not be sent to a server that it isn't meant for. */
const SECRET: readonly BackendFlag[] = ['password', 'auth-token'];
/** The backends that have etcd's revisions. */
const STORES: readonly Backend[] = ['embedded', 'etcdv3', 'etcd'];

export function usesBackend({ layers }: Layered, name: Backend): boolean {
  return layers.some(({ backend }) => backend === name);
}

/** Whether the daemon forwards its clients to the nodes of its backend, as with `--backend etcdv3 --proxy on`. */
export function proxiesBackend(flags: Layered & { readonly proxy: string }): boolean {
  return flags.proxy !== 'off' && (usesBackend(flags, 'etcdv3') || usesBackend(flags, 'etcd'));
}

/** Whether the daemon is a member or a proxy. */
export function servesKeys(flags: Layered & { readonly proxy: string }): boolean {
  return usesBackend(flags, 'embedded') || proxiesBackend(flags);
}

/** Such as `env`, or `file + env`. */
export function backendNames({ layers }: Layered): string {
  return layers.map(({ backend }) => backend).join(' + ');
}

/** Returns the flags with a client of the member in place of the layer `embedded`. */
export function withMemberAsEtcd<Flags extends Layered>(flags: Flags, client: Partial<Layer> = {}): Flags {
  const replace = (layer: Layer): Layer =>
    layer.backend === 'embedded' ? { ...layer, ...client, backend: 'etcdv3' } : layer;
  return { ...flags, layers: flags.layers.map(replace) };
}

/**
 * Returns the layers, lowest first. A flag that none of them uses is an error on the command line. From a file or the
 * environment, which often serve several command lines, it is only a warning, and not even that if the command line
 * selects the backends.
 * @throws `usage`, or `config` for an unknown backend.
 */
export function readLayers(
  values: BackendSettings & { readonly backend: readonly string[] },
  origins: Readonly<Record<BackendFlag | 'backend', FlagOrigin>>,
): Layered & { readonly warnings: readonly string[] } {
  const names = Object.keys(BACKEND_FLAGS) as BackendFlag[];
  const given = names.filter(
    (name) => ![String(BACKEND_FLAGS[name].default), ''].includes(String(values[name])),
  );
  // confd's default backend is etcd: if nodes are given, they are etcd nodes, and no member is started.
  const impliesEtcd =
    origins.backend === 'default' && given.some((name) => name !== 'file' && LOCATING.includes(name));
  const texts = impliesEtcd ? ['etcd'] : values.backend;
  const selected = texts.filter((text, index) => texts.lastIndexOf(text) === index).map(parseLayer);
  checkCombination(selected);

  const users = new Map(names.map((name) => [name, usersOf(name, selected, values)]));
  const warnings: string[] = [];
  for (const name of given) {
    const [using = [], origin] = [users.get(name), origins[name]];
    checkUnambiguous(name, using);
    if (using.length > 0) continue;
    const message = `has no effect: ${whyUnused(name, selected)}`;
    if (typeof origin === 'string') throw new ConfetdError('usage', `--${name} ${message}`);
    if (origins.backend !== 'flag') warnings.push(`${describeOrigin(name, origin)} ${message}`);
  }

  const layers = selected.map((layer) => {
    const settings = names.map((name) => [
      name,
      users.get(name)?.includes(layer) ? values[name] : BACKEND_FLAGS[name].default,
    ]);
    return { ...(Object.fromEntries(settings) as BackendSettings), ...layer, ...locationFlags(layer) };
  });
  return { layers, warnings };
}

type Selected = Pick<Layer, 'backend' | 'location'>;

/** Parses NAME[=LOCATION]. As in confd, an unknown name is a `config` error, whose exit code is 1. */
function parseLayer(text: string): Selected {
  const [, name = '', location = ''] = /^([^=]*)(?:=(.*))?$/s.exec(text) ?? [];
  const backend = BACKENDS.find((known) => known === name);
  if (backend === undefined) {
    const what = UNSUPPORTED_BACKENDS.includes(name) ? `${name} is not supported here` : JSON.stringify(name);
    throw new ConfetdError('config', `Invalid backend: ${what}: expected one of ${BACKENDS.join(', ')}`);
  }
  if (location !== '' && (backend === 'env' || backend === 'embedded'))
    throw new ConfetdError('usage', `the ${backend} backend has no location: write --backend ${backend}`);
  if (location === '' && (backend === 'directory' || backend === 'command')) {
    const example = backend === 'directory' ? 'directory=/run/secrets' : "'command=sops -d keys.yaml'";
    throw new ConfetdError('usage', `the ${backend} backend needs a location, as in --backend ${example}`);
  }
  return { backend, location };
}

function checkCombination(layers: readonly Selected[]): void {
  if (layers.length === 0) throw new ConfetdError('usage', 'the list of backends is empty: name one');
  const stores = layers.filter(({ backend }) => STORES.includes(backend));
  if (stores.length > 1) {
    throw new ConfetdError(
      'usage',
      `${stores.map(({ backend }) => `--backend ${backend}`).join(' and ')}: only one layer can be etcd or embedded, because files and hooks follow its revisions`,
    );
  }
}

/** The layers to which a flag applies. */
function usersOf(
  name: BackendFlag,
  layers: readonly Selected[],
  values: BackendSettings,
): readonly Selected[] {
  const isLogin = LOGIN.some((login) => login === name);
  const users = layers.filter(({ backend, location }) => {
    if (location !== '' && LOCATING.includes(name)) return false;
    if (isLogin && backend === 'vault') return values['auth-type'] === 'userpass';
    return FLAGS_OF[backend].includes(name);
  });
  // For a member, --auth-token is etcd's flag of that name, and no secret.
  if (name === 'auth-token' && /^(simple|jwt)(,|$)/.test(values[name]))
    return users.filter(({ backend }) => backend === 'embedded');
  // The daemon of a member doesn't log in to it.
  return isLogin && users.length > 1 ? users.filter(({ backend }) => backend !== 'embedded') : users;
}

function checkUnambiguous(name: BackendFlag, users: readonly Selected[]): void {
  if (users.length < 2) return;
  const ambiguous = `--${name} could be meant for ${users.map(({ backend }) => backend).join(' or ')}`;
  if (LOCATING.includes(name))
    throw new ConfetdError('usage', `${ambiguous}: give each its own, as in --backend NAME=LOCATION`);
  if (SECRET.includes(name)) {
    throw new ConfetdError(
      'usage',
      `${ambiguous}: use VAULT_TOKEN, CONSUL_HTTP_TOKEN or CONSUL_HTTP_AUTH, or a redis:// URL with the password`,
    );
  }
}

function whyUnused(name: BackendFlag, layers: readonly Selected[]): string {
  const candidate = layers.find(({ backend }) => FLAGS_OF[backend].includes(name));
  if (candidate !== undefined) {
    return LOCATING.includes(name)
      ? `--backend ${candidate.backend}=… has its own location; remove one of them`
      : `${candidate.backend} doesn't use it with this kind of login; remove it`;
  }
  const owners = BACKENDS.filter((backend) => backend !== 'embedded' && FLAGS_OF[backend].includes(name));
  const inUse = layers.map(({ backend }) => backend).join(' + ');
  return `the backend is ${inUse}; remove it, or use --backend ${owners.join(' or ')}`;
}

function locationFlags({ backend, location }: Selected): Partial<BackendSettings> {
  if (location === '') return {};
  if (backend === 'file') return { file: [location] };
  return FLAGS_OF[backend].includes('node') ? { node: location.split(',') } : {};
}
