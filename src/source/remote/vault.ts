import { readFile } from 'node:fs/promises';
import { fieldsOf, parseJson } from '../../base/text/json.js';
import { flatten } from '../files/flatten.js';
import { inSubtree } from '../subtree.js';
import type { LatestTls } from '../tls.js';
import type { Subtree } from '../types.js';
import { encoded, type HttpAnswer, HttpNodes, type HttpRequest } from './http.js';
import type { KeyStore, Reading } from './reread.js';
import type { RemoteStore, VaultLogin } from './spec.js';

type VaultSpec = Extract<RemoteStore, { readonly type: 'vault' }>;

/** Limits for nested directories and for the total number of secrets. */
const MAX_DEPTH = 64;
const MAX_SECRETS = 100_000;

interface Mount {
  /** Mount path with a trailing but no leading slash, such as `secret/`. */
  readonly path: string;
  readonly version: 1 | 2;
  /** A secret is the whole response of the HTTP API, under the path of the HTTP API. */
  readonly isRaw?: boolean;
}

/**
 * Secrets in Vault's KV engines, versions 1 and 2, over its HTTP API. A secret `/secret/app` is a key whose value is
 * its JSON (or plain text, if its only field is `value`), and each field is a key below it. Vault doesn't report
 * changes.
 */
export class VaultStore implements KeyStore {
  readonly name = 'vault';
  readonly nodes: string;
  readonly #http: HttpNodes;
  readonly #login: VaultLogin;
  #token: string | undefined;

  constructor({ nodes, login, timing }: VaultSpec, tls?: LatestTls) {
    this.nodes = nodes.join(', ');
    this.#http = new HttpNodes(nodes, 'https', tls, timing?.dialTimeoutMs);
    this.#login = login;
  }

  async read(subtrees: readonly Subtree[], _watch: boolean, signal: AbortSignal): Promise<Reading> {
    const keys = new Map<string, string>();
    for (const subtree of subtrees) {
      if (subtree === '') {
        throw new Error('vault lists no mounts: write keys, or a prefix, that begin with one (/secret/app)');
      }
      const mount = await this.#mountOf(subtree, signal);
      const inside = subtree.slice(1 + mount.path.length);
      const found = new Map<string, string>();
      // confd doesn't know version 2, so its users write `/secret/data/app` for `/secret/app`.
      if (mount.version === 2 && inside.startsWith('data/'))
        await this.#readTree({ ...mount, isRaw: true }, inside.slice('data/'.length), found, signal);
      if (found.size === 0) await this.#readTree(mount, inside, found, signal);
      // The key may be a field of a secret.
      const above = inside.slice(0, Math.max(0, inside.lastIndexOf('/')));
      if (found.size === 0 && above !== '') await this.#readSecret(mount, above, found, signal);
      for (const [key, value] of found) if (inSubtree(subtree, key)) keys.set(key, value);
    }
    return { keys, where: this.nodes, changed: undefined };
  }

  close(): Promise<void> {
    this.#http.close();
    return Promise.resolve();
  }

  async #mountOf(subtree: Subtree, signal: AbortSignal): Promise<Mount> {
    const answer = await this.#ask({ path: `/v1/sys/internal/ui/mounts${encoded(subtree)}` }, signal);
    if (answer.status !== 200) {
      throw new Error(
        `no secrets engine is mounted at ${subtree}, or this login may not see it (${errorText(answer)})`,
      );
    }
    const { type, path, options } = fieldsOf(bodyOf(answer).data);
    if (type !== 'kv' && type !== 'generic') {
      throw new Error(`the secrets engine at ${subtree} is ${String(type)}: only kv is read`);
    }
    const mounted = typeof path === 'string' ? path : `${subtree.split('/')[1]}/`;
    return { path: mounted, version: fieldsOf(options).version === '2' ? 2 : 1 };
  }

  async #readTree(mount: Mount, name: string, keys: Map<string, string>, signal: AbortSignal): Promise<void> {
    if (name !== '') await this.#readSecret(mount, name, keys, signal);
    await this.#readDirectory(mount, name === '' ? '' : `${name}/`, keys, 0, signal);
  }

  async #readDirectory(
    mount: Mount,
    directory: string,
    keys: Map<string, string>,
    depth: number,
    signal: AbortSignal,
  ): Promise<void> {
    if (depth > MAX_DEPTH)
      throw new Error(`${mount.path}${directory}: nested deeper than ${MAX_DEPTH} directories`);
    const below = mount.version === 2 ? `${mount.path}metadata/` : mount.path;
    const answer = await this.#ask({ path: `/v1/${encoded(below + directory)}?list=true` }, signal);
    if (answer.status === 404) return;
    if (answer.status !== 200) throw new Error(`can't list ${mount.path}${directory}: ${errorText(answer)}`);
    const names = fieldsOf(bodyOf(answer).data).keys;
    for (const name of Array.isArray(names) ? (names as readonly unknown[]) : []) {
      if (typeof name !== 'string') continue;
      if (name.endsWith('/')) await this.#readDirectory(mount, directory + name, keys, depth + 1, signal);
      else await this.#readSecret(mount, directory + name, keys, signal);
    }
  }

  /** Adds nothing if there is no such secret. */
  async #readSecret(
    mount: Mount,
    name: string,
    keys: Map<string, string>,
    signal: AbortSignal,
  ): Promise<void> {
    const below = mount.version === 2 ? `${mount.path}data/` : mount.path;
    const answer = await this.#ask({ path: `/v1/${encoded(below + name)}` }, signal);
    if (answer.status === 404) return;
    if (answer.status !== 200) throw new Error(`can't read ${mount.path}${name}: ${errorText(answer)}`);
    const { data } = bodyOf(answer);
    const secret = mount.version === 2 && mount.isRaw !== true ? fieldsOf(data).data : data;
    // A deleted version has no data.
    if (typeof secret !== 'object' || secret === null) return;
    const key = `/${mount.path}${mount.isRaw === true ? 'data/' : ''}${name}`;
    const fields = new Map<string, string>();
    flatten(secret, fields);
    const only = Object.keys(secret).length === 1 ? fieldsOf(secret).value : undefined;
    keys.set(key, typeof only === 'string' ? only : JSON.stringify(secret));
    for (const [path, value] of fields) keys.set(key + path, value);
    if (keys.size > MAX_SECRETS) throw new Error(`more than ${MAX_SECRETS} keys: set narrower keys`);
  }

  /** Sends a request with the current token; if that is refused, logs in again and retries. */
  async #ask(request: HttpRequest, signal: AbortSignal): Promise<HttpAnswer> {
    const fresh = this.#token === undefined;
    this.#token ??= await this.#logIn(signal);
    const answer = await this.#send(request, this.#token, signal);
    if (answer.status !== 403 || fresh || this.#login.type === 'token') return answer;
    this.#token = await this.#logIn(signal);
    return this.#send(request, this.#token, signal);
  }

  #send(request: HttpRequest, token: string, signal: AbortSignal): Promise<HttpAnswer> {
    const headers = { 'x-vault-request': 'true', ...(token === '' ? {} : { 'x-vault-token': token }) };
    return this.#http.send({ ...request, headers }, signal);
  }

  async #logIn(signal: AbortSignal): Promise<string> {
    const login = this.#login;
    if (login.type === 'token') return login.token;
    const name = login.type === 'userpass' ? `/${encodeURIComponent(login.username)}` : '';
    const path = `/v1/auth/${encoded(login.path)}/login${name}`;
    const answer = await this.#send({ method: 'POST', path, body: await credentials(login) }, '', signal);
    const token = fieldsOf(bodyOf(answer).auth).client_token;
    if (answer.status !== 200 || typeof token !== 'string') {
      throw new Error(`the login with --auth-type ${login.type} is refused: ${errorText(answer)}`);
    }
    return token;
  }
}

async function credentials(login: Exclude<VaultLogin, { readonly type: 'token' }>): Promise<object> {
  switch (login.type) {
    case 'app-role':
      return { role_id: login.roleId, secret_id: login.secretId };
    case 'app-id':
      return { app_id: login.appId, user_id: login.userId };
    case 'github':
      return { token: login.token };
    case 'userpass':
      return { password: login.password };
    case 'kubernetes':
      // Read for every login, because Kubernetes renews the token.
      return { role: login.role, jwt: (await readFile(login.jwtFile, 'utf8')).trim() };
    case 'cert':
      return {};
  }
}

function bodyOf({ text }: HttpAnswer): Readonly<Record<string, unknown>> {
  return fieldsOf(parseJson(text));
}

/** Extracts Vault's error messages, which never contain a secret. */
function errorText(answer: HttpAnswer): string {
  const { errors } = bodyOf(answer);
  const list = Array.isArray(errors) ? errors.filter((error) => typeof error === 'string') : [];
  return list.length > 0 ? `${answer.status}: ${list.join(', ').trim()}` : String(answer.status);
}
