import * as v from 'valibot';
import {
  isRecord,
  parseWithLongIntegers,
  stringifyWithLongIntegers,
  withoutUserinfo,
} from '../../lib/text/index.ts';
import { isWithin } from '../denials.ts';
import { flatten } from '../flatten.ts';
import { encodePath, HttpNodes, lenient, type NodeResponse, parseBody } from '../http-nodes.ts';
import type { KeyStore, Listing, StoreVersion } from '../relisting.ts';
import { isUnreachable } from '../retry.ts';
import type { Denial, Subtree } from '../source.ts';
import { nodeFinder } from '../srv.ts';
import { cleanKey, inSubtree } from '../subtree.ts';
import type { TlsProvider } from '../tls.ts';
import { describeError, responseError, type VaultDeps, VaultSession, type VaultSpec } from './session.ts';

/** Limits for nested directories and for the total number of secrets. */
const MAX_DEPTH = 64;
const MAX_SECRETS = 100_000;
/** The number of subtrees whose errors are shown if none can be read. */
const MAX_ERRORS = 3;
/** The number of a directory's secrets that are requested at once. */
const CONCURRENT_READS = 8;

const MOUNT_RESPONSE = v.object({
  data: v.object({
    type: lenient(v.string()),
    path: lenient(v.string()),
    options: lenient(v.object({ version: v.string() })),
    uuid: lenient(v.string()),
    accessor: lenient(v.string()),
  }),
});
const MOUNTS_RESPONSE = v.object({
  data: v.object({ secret: v.record(v.string(), v.object({ type: v.string() })) }),
});
const KV_TYPES: readonly unknown[] = ['kv', 'generic'];
/** The customary paths of KV engines. They count as Vault's even if it hides them, so that a missing policy is an error. */
const USUAL_MOUNTS = ['/secret', '/kv'];
const LIST_RESPONSE = v.object({ data: v.object({ keys: v.array(lenient(v.string())) }) });
/** Not `v.record`, which drops fields with names such as `constructor`. */
const SECRET = v.custom<Readonly<Record<string, unknown>>>(isRecord);
const READ_RESPONSE = v.object({ data: SECRET });
const KV2_READ_RESPONSE = v.object({ data: READ_RESPONSE });
/** Vault's 404 for something that doesn't exist, or for a deleted version. That for a missing engine has an error. */
const ABSENT_RESPONSE = v.union([
  v.object({ errors: v.strictTuple([]) }),
  v.object({ data: v.object({ metadata: SECRET }) }),
]);

interface Mount {
  /** Mount path with a trailing but no leading slash, such as `secret/`. */
  readonly path: string;
  readonly version: 1 | 2;
  /** Changes each time an engine is mounted; undefined if Vault didn't report it. */
  readonly id?: string | undefined;
  /** Whether a version 2 engine is read as confd reads it: keys contain `data/`, and a secret includes its metadata. */
  readonly isRaw?: boolean;
}

/** What the name of a subtree refers to in Vault. */
type NameKind = 'directory' | 'secret' | 'field';

interface SubtreeResult {
  readonly mount: Mount;
  /** Empty if there is nothing under that name. */
  readonly kinds: readonly NameKind[];
  readonly keys: ReadonlyMap<string, string>;
  /** Set if the name is a secret, and a directory of the same name may not be listed. */
  readonly listDenial?: ForbiddenError | undefined;
}

type SubtreeResults = ReadonlyMap<Subtree, SubtreeResult | SubtreeError>;

/** One subtree can't be read, but others may be. */
class SubtreeError extends Error {}

/** Vault has responded with 403. */
class ForbiddenError extends SubtreeError {}

/**
 * Secrets in Vault's KV engines, versions 1 and 2, over its HTTP API. A secret `/secret/app` is a key whose value is
 * its JSON (or plain text, if its only field is `value`), and each field is a key below it. Vault doesn't report
 * changes.
 */
export class VaultStore implements KeyStore {
  readonly name = 'vault';
  readonly mayDeny = true;
  readonly limitsEachRequest = true;
  readonly nodes: string;
  readonly filter: string;
  readonly #isLayer: boolean;
  readonly #http: HttpNodes;
  readonly #session: VaultSession;
  /** Where each subtree was found the last time that it had keys. */
  readonly #known = new Map<Subtree, Pick<SubtreeResult, 'mount' | 'kinds'>>();

  constructor(spec: VaultSpec, deps: VaultDeps, tls?: TlsProvider) {
    const { nodes, timing } = spec;
    const { clock } = deps;
    this.nodes = nodes.map(withoutUserinfo).join(', ');
    this.filter = `namespace ${spec.headers?.['x-vault-namespace'] ?? ''}`;
    this.#isLayer = spec.isLayer === true;
    this.#http = new HttpNodes(nodes, {
      scheme: 'https',
      clock,
      tls,
      dialTimeoutMs: timing?.dialTimeoutMs,
      findNodes: nodeFinder(spec.srv, clock),
    });
    this.#session = new VaultSession(this.#http, spec, deps);
  }

  get disconnects(): number {
    return this.#http.disconnects;
  }

  async list(subtrees: readonly Subtree[], _watch: boolean, signal: AbortSignal): Promise<Listing> {
    const mayLogIn = this.#session.canLogInAgain;
    let results = await this.#readAll(subtrees, signal);
    const isForbidden = errorsOf(results).some((error) => error instanceof ForbiddenError);
    const tokenStatus = isForbidden ? (await this.#session.lookUp(signal)).status : 200;
    if (tokenStatus !== 200 && mayLogIn) {
      await this.#session.logIn(signal);
      results = await this.#readAll(subtrees, signal);
    }
    const errors = errorsOf(results);
    if (errors.length === 0 || errors.length < subtrees.length) return this.#listingOf(subtrees, results);
    if (tokenStatus !== 403 || mayLogIn)
      throw new Error(
        errors
          .slice(0, MAX_ERRORS)
          .map(({ message }) => message)
          .join('; '),
      );
    throw new Error(
      `the token has expired, was revoked, or has no policy for ${subtrees.join(', ')}: set another with --auth-token or VAULT_TOKEN, or log in with --auth-type`,
      { cause: errors[0] },
    );
  }

  keepAlive(signal: AbortSignal): Promise<void> {
    return this.#session.keepAlive(signal);
  }

  close(): Promise<void> {
    this.#http.close();
    return Promise.resolve();
  }

  /** Leaves out the subtrees of other layers, and those inside an earlier one that was read. */
  async #readAll(subtrees: readonly Subtree[], signal: AbortSignal): Promise<SubtreeResults> {
    const results = new Map<Subtree, SubtreeResult | SubtreeError>();
    const read: Subtree[] = [];
    for (const subtree of this.#isLayer ? await this.#ownSubtrees(subtrees, signal) : subtrees) {
      if (isWithin(read, subtree)) continue;
      try {
        const found = await this.#readSubtree(subtree, signal);
        const { mount, kinds } = found;
        if (kinds.length > 0) this.#known.set(subtree, { mount, kinds });
        results.set(subtree, found);
        if (found.listDenial === undefined) read.push(subtree);
      } catch (error) {
        if (!(error instanceof SubtreeError)) throw error;
        results.set(subtree, error);
      }
    }
    return results;
  }

  /**
   * Returns the subtrees that overlap a KV engine, or a subtree that has had secrets. Vault shows only the engines that
   * the token has a policy for. If it shows none, all subtrees are returned, so that a bad token is an error.
   */
  async #ownSubtrees(subtrees: readonly Subtree[], signal: AbortSignal): Promise<readonly Subtree[]> {
    const response = await this.#session.get('/v1/sys/internal/ui/mounts', signal);
    const mounts = Object.entries(parseBody(MOUNTS_RESPONSE, response)?.data.secret ?? {})
      .filter(([, { type }]) => KV_TYPES.includes(type))
      .map(([path]) => cleanKey(path));
    if (mounts.length === 0) return subtrees;
    const own = [...mounts, ...USUAL_MOUNTS, ...this.#known.keys()];
    return subtrees.filter(
      (subtree) => isWithin(own, subtree) || own.some((path) => inSubtree(subtree, path)),
    );
  }

  #listingOf(subtrees: readonly Subtree[], results: SubtreeResults): Listing {
    const keys = new Map<string, string>();
    const versions = new Map<Subtree, StoreVersion>();
    const denials: Denial[] = [];
    const allowed = subtrees.filter((subtree) => !(results.get(subtree) instanceof SubtreeError));
    for (const [subtree, result] of results) {
      if (result instanceof SubtreeError) {
        const except = allowed.filter((inner) => isWithin([subtree], inner));
        denials.push({ subtree, except, message: `${this.name}: ${result.message}` });
        continue;
      }
      if (result.listDenial !== undefined) {
        const message = `${this.name}: ${result.listDenial.message}`;
        denials.push({ subtree, except: [], message, isListOnly: true });
      }
      versions.set(subtree, { id: result.mount.id });
      for (const [key, value] of result.keys) keys.set(key, value);
    }
    return {
      keys,
      versions,
      description: this.nodes,
      changed: undefined,
      ...(denials.length > 0 && { denials }),
    };
  }

  async #readSubtree(subtree: Subtree, signal: AbortSignal): Promise<SubtreeResult> {
    if (subtree === '')
      throw new SubtreeError(
        "can't read all of Vault: write keys, or a prefix, that begin with a mount (/secret/app)",
      );
    const response = await this.#session.get(`/v1/sys/internal/ui/mounts${encodePath(subtree)}`, signal);
    if (response.status === 200)
      return await this.#readFromMount(parseMount(subtree, response), subtree, signal);
    if (response.status !== 403 && response.status !== 404)
      throw responseError(`can't look up ${subtree}`, response);
    // A proxy may allow nothing but the secrets themselves. The mount is then the one in which they are found.
    const known = this.#known.get(subtree)?.mount;
    if (known !== undefined && known.id === undefined)
      return await this.#readFromMount(known, subtree, signal);
    for (const mount of possibleMounts(subtree)) {
      const found = await this.#readFromMount(mount, subtree, signal).catch((error: unknown) => {
        if (isUnreachable(error)) throw error;
        return undefined;
      });
      if (found !== undefined && found.kinds.length > 0) return found;
    }
    signal.throwIfAborted();
    throw new ForbiddenError(
      `no secrets engine is mounted at ${subtree}, or this login may not see it (${describeError(response)})`,
    );
  }

  async #readFromMount(mount: Mount, subtree: Subtree, signal: AbortSignal): Promise<SubtreeResult> {
    const name = subtree.slice(1 + mount.path.length);
    if (mount.version === 1 || !name.startsWith('data/'))
      return await this.#readName(mount, name, subtree, signal);
    // confd doesn't know version 2, so its users write `/secret/data/app` for `/secret/app`.
    const raw = await this.#readName({ ...mount, isRaw: true }, name.slice('data/'.length), subtree, signal);
    if (raw.kinds.length > 0 || this.#known.get(subtree)?.mount.isRaw === true) return raw;
    // The engine may also have a directory that is named `data`.
    return await this.#readName({ ...mount, isRaw: false }, name, subtree, signal);
  }

  /**
   * Reads a name as a secret, as a directory, and as a field of a secret. A policy usually allows only the one that
   * applies. A 403 for the others is an error only if nothing is found, or if keys were found that way before.
   */
  async #readName(mount: Mount, name: string, subtree: Subtree, signal: AbortSignal): Promise<SubtreeResult> {
    const all = new Map<string, string>();
    const kinds: NameKind[] = [];
    const denials = new Map<NameKind, ForbiddenError>();
    const recordDenial = (kind: NameKind) => (error: unknown) => {
      if (!(error instanceof ForbiddenError)) throw error;
      denials.set(kind, error);
      return undefined;
    };
    if (name !== '') await this.#readSecret(mount, name, all, signal).catch(recordDenial('secret'));
    if (all.size > 0) kinds.push('secret');
    const directory = name === '' ? '' : `${name}/`;
    const names =
      (await this.#listDirectory(mount, directory, signal).catch(recordDenial('directory'))) ?? [];
    await this.#readEntries(mount, directory, names, all, 0, signal);
    if (names.length > 0) kinds.push('directory');
    const parent = name.slice(0, Math.max(0, name.lastIndexOf('/')));
    if (kinds.length === 0 && parent !== '')
      await this.#readSecret(mount, parent, all, signal).catch(recordDenial('field'));
    const keys = new Map([...all].filter(([key]) => inSubtree(subtree, key)));
    if (kinds.length === 0 && keys.size > 0) kinds.push('field');
    const required =
      this.#known.get(subtree)?.kinds ?? (kinds.length > 0 ? [] : (['secret', 'directory'] as const));
    for (const [kind, denial] of denials)
      if (required.some((requiredKind) => requiredKind === kind)) throw denial;
    // The denial outlasts the secret. If both ended together, the deletion would look like a loss.
    const isSecret = [...kinds, ...required].includes('secret');
    return { mount, kinds, keys, listDenial: isSecret ? denials.get('directory') : undefined };
  }

  /** Returns the names in a directory. The name of a subdirectory ends with a slash. */
  async #listDirectory(mount: Mount, directory: string, signal: AbortSignal): Promise<readonly string[]> {
    const path = `${mount.path}${mount.version === 2 ? 'metadata/' : ''}${directory}`;
    const response = await this.#session.get(
      `/v1/${encodePath(path)}?list=true`,
      signal,
      unlessAnswer(path, LIST_RESPONSE),
    );
    if (response.status === 404) return [];
    if (response.status !== 200) {
      const advice = `allow "list" on ${path}, or name each secret in keys`;
      throw requestError(`can't list ${mount.path}${directory}`, response, advice);
    }
    return parseBody(LIST_RESPONSE, response)?.data.keys.filter((name) => name !== undefined) ?? [];
  }

  async #readEntries(
    mount: Mount,
    directory: string,
    names: readonly string[],
    keys: Map<string, string>,
    depth: number,
    signal: AbortSignal,
  ): Promise<void> {
    if (depth > MAX_DEPTH)
      throw new Error(`${mount.path}${directory}: nested deeper than ${MAX_DEPTH} directories`);
    const paths = names.map((name) => directory + name);
    const secrets = paths.filter((path) => !path.endsWith('/'));
    for (let start = 0; start < secrets.length; start += CONCURRENT_READS) {
      const batch = secrets.slice(start, start + CONCURRENT_READS);
      const results = await Promise.allSettled(
        batch.map((path) => this.#readSecret(mount, path, keys, signal)),
      );
      for (const result of results) if (result.status === 'rejected') throw result.reason;
    }
    // A secret in a subdirectory replaces a field with the same path, so subdirectories come last.
    for (const path of paths.filter((entry) => entry.endsWith('/'))) {
      const children = await this.#listDirectory(mount, path, signal);
      await this.#readEntries(mount, path, children, keys, depth + 1, signal);
    }
  }

  /** Adds a secret and its fields to `keys`, if it exists. */
  async #readSecret(
    mount: Mount,
    name: string,
    keys: Map<string, string>,
    signal: AbortSignal,
  ): Promise<void> {
    const path = `${mount.path}${mount.version === 2 ? 'data/' : ''}${name}`;
    const response = await this.#session.get(
      `/v1/${encodePath(path)}`,
      signal,
      unlessAnswer(path, READ_RESPONSE),
    );
    if (response.status === 404) return;
    if (response.status !== 200)
      throw requestError(`can't read ${mount.path}${name}`, response, `allow "read" on ${path}`);
    const secret = parseSecret(mount, response);
    // A deleted version has no data.
    if (secret === undefined) return;
    const key = `/${mount.path}${mount.isRaw === true ? 'data/' : ''}${name}`;
    const fields = new Map<string, string>();
    flatten(secret, fields);
    const onlyValue = Object.keys(secret).length === 1 ? secret.value : undefined;
    keys.set(key, typeof onlyValue === 'string' ? onlyValue : stringifyWithLongIntegers(secret));
    for (const [path, value] of fields) keys.set(key + path, value);
    if (keys.size > MAX_SECRETS) throw new Error(`more than ${MAX_SECRETS} keys: set narrower keys`);
  }
}

/** Returns a `failoverReason` for a 200 without the expected body, and for a 404 that doesn't say that the path is absent. */
function unlessAnswer(
  path: string,
  expected: v.GenericSchema,
): (response: NodeResponse) => string | undefined {
  return (response) => {
    if (response.status !== 200 && response.status !== 404) return undefined;
    if (parseBody(response.status === 200 ? expected : ABSENT_RESPONSE, response) !== undefined)
      return undefined;
    return `the response for ${path} isn't from a KV engine (${describeError(response)}): check the mount, and any proxy`;
  };
}

function errorsOf(results: SubtreeResults): readonly SubtreeError[] {
  return [...results.values()].filter((result) => result instanceof SubtreeError);
}

/** Returns the fields of a secret, in which long whole numbers keep their digits. */
function parseSecret(mount: Mount, { text }: NodeResponse): Readonly<Record<string, unknown>> | undefined {
  const body = parseWithLongIntegers(text);
  if (mount.version === 2 && mount.isRaw !== true)
    return v.is(KV2_READ_RESPONSE, body) ? body.data.data : undefined;
  return v.is(READ_RESPONSE, body) ? body.data : undefined;
}

function parseMount(subtree: Subtree, response: NodeResponse): Mount {
  const { type, path, options, uuid, accessor } = parseBody(MOUNT_RESPONSE, response)?.data ?? {};
  if (!KV_TYPES.includes(type)) {
    throw new SubtreeError(`the secrets engine at ${subtree} is ${String(type)}: only kv is read`);
  }
  return {
    path: path ?? `${subtree.split('/')[1]}/`,
    version: options?.version === '2' ? 2 : 1,
    id: uuid ?? accessor,
  };
}

/**
 * Returns the mounts to try if Vault doesn't reveal the real one: version 1, whose paths don't depend on where the
 * mount ends, and then version 2 at each ancestor of the subtree.
 */
function possibleMounts(subtree: Subtree): readonly Mount[] {
  const segments = subtree.split('/').slice(1);
  const paths = segments.map((_segment, index) => `${segments.slice(0, index + 1).join('/')}/`);
  return [{ path: paths[0] ?? '', version: 1 }, ...paths.map((path) => ({ path, version: 2 as const }))];
}

/** `policyAdvice` says how to change the policy, in case that is the reason. */
function requestError(context: string, response: NodeResponse, policyAdvice: string): Error {
  const error = responseError(context, response);
  return response.status === 403 ? new ForbiddenError(`${error.message}: ${policyAdvice}`) : error;
}
