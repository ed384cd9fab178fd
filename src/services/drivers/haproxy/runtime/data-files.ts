// Data files are maps, ACL files and certificates: what HAProxy's configuration refers to, and its runtime API can
// replace.
import { messageOf, runInSlices, type Sliced } from '../../../../lib/index.ts';
import { plural } from '../../../../lib/text/index.ts';
import type { FileIdentity, OperatingSystem } from '../../../os/operating-system.ts';
import type { HaproxyConfiguration } from '../configuration/configuration.ts';
import { findSiblings, findUncertainPath, type Siblings } from '../configuration/paths.ts';
import { hasCertificate, hasPrivateKey, isPem, MAX_PEM_BYTES } from '../configuration/pem.ts';
import { type HostNames, parseRenewal, type Renewal, renewCertificate } from './certificates.ts';
import type { CommandSocket } from './command-socket.ts';
import { Inventory, type LoadedFile } from './inventory.ts';
import {
  assertReplaceable,
  editPatterns,
  findEdit,
  type PatternEdit,
  type PatternKind,
  type Patterns,
  parsePatterns,
  replacePatterns,
} from './patterns.ts';

/** With more certificates than this, a reload takes less time. */
const MAX_RENEWALS = 100;
/** Files beside a certificate that only a reload reads. */
const COMPANION_SUFFIXES = ['.ocsp', '.issuer', '.sctl'];

/** A file that is replaced: neither new nor removed. */
export interface ReplacedFile {
  readonly dest: string;
  readonly before: Buffer;
  readonly after: Buffer;
  /** See `FileChange`. */
  readonly isBeforeAssumed: boolean;
}

/** How the data files of a change reach the running process. */
export interface DataPlan {
  readonly patterns: readonly PatternPlan[];
  readonly renewals: readonly Renewal[];
  /** Each changed file, once for each path by which HAProxy reads it. */
  readonly links: readonly { readonly dest: string; readonly path: string }[];
}

/** The change of one map or ACL file. */
interface PatternPlan extends ReplacedFile {
  readonly copies: readonly Pick<Patterns, 'kind' | 'name'>[];
  /** One entry, or else all entries of each copy. */
  readonly change: { readonly edit: PatternEdit } | { readonly whole: readonly Patterns[] };
}

export interface DataDeps {
  readonly socket: CommandSocket;
  /** The user who controls the socket or the process. Undefined if that is root or confetd's own user. */
  readonly recipient: number | undefined;
  readonly os: Pick<OperatingSystem, 'files' | 'clock'>;
  readonly signal: AbortSignal;
}

/**
 * Changes nothing, and may be called before or after the swap. Throws, with the reason, if the result of a runtime
 * update could differ from that of a reload. `allowsEdits`: whether single entries may be changed.
 */
export async function planDataFiles(
  files: readonly ReplacedFile[],
  options: {
    readonly configuration: HaproxyConfiguration;
    readonly hostNames: HostNames;
    readonly allowsEdits: boolean;
  },
  deps: DataDeps,
): Promise<DataPlan> {
  const { configuration, hostNames, allowsEdits } = options;
  const { socket, os, recipient, signal } = deps;
  const inventory = new Inventory({ socket, files: os.files, configuration, signal });
  const certificates = new CertificateFiles(inventory, configuration, deps);
  const patterns: PatternPlan[] = [];
  const links: DataPlan['links'][number][] = [];
  for (const file of files) {
    const { dest, after } = file;
    const identity = await os.files.identify(dest);
    if (identity === undefined) throw new Error(`there is no ${dest}`);
    const maps = await inventory.copiesOf('map', dest, identity);
    const acls = (await inventory.copiesOf('acl', dest, identity)).filter(({ name }) =>
      maps.every((map) => map.name !== name),
    );
    const paths = [
      ...[...maps, ...acls].map(({ path }) => path),
      ...(isPem(after) ? await certificates.add(dest, identity, after) : []),
    ];
    if (paths.length === 0)
      throw new Error(`HAProxy doesn't list ${dest} as a map, an ACL file or a certificate`);
    assertMayReceive(recipient, dest, identity.uid);
    links.push(...paths.map((path) => ({ dest, path })));
    const copies = [
      ...maps.map(({ name }) => ({ kind: 'map' as const, name })),
      ...acls.map(({ name }) => ({ kind: 'acl' as const, name })),
    ];
    const [first] = copies;
    if (first === undefined) continue;
    const edit =
      allowsEdits && !file.isBeforeAssumed && copies.length === 1
        ? await parseInSlices(dest, findEdit(first.kind, file.before, after), os)
        : undefined;
    patterns.push({
      ...file,
      copies,
      change: edit ? { edit } : { whole: await parseCopies(file, copies, os) },
    });
  }
  const renewals = await certificates.renewals();
  if (renewals.length > 0)
    await hostNames.assertNotShared(renewals, await inventory.all('certificate'), deps);
  return { patterns, renewals, links };
}

/**
 * Returns descriptions of what was changed. If this rejects, the process may have a part of the change, and the reload
 * that follows completes it.
 */
export async function updateDataFiles(plan: DataPlan, deps: DataDeps): Promise<readonly string[]> {
  const { os, recipient } = deps;
  // The swap may have given a file another owner.
  for (const { dest } of recipient === undefined ? [] : plan.links)
    assertMayReceive(recipient, dest, (await os.files.identify(dest))?.uid);
  const done: string[] = [];
  for (const patterns of plan.patterns)
    done.push(await withErrorPrefix(patterns.dest, () => updatePatterns(patterns, deps)));
  for (const renewal of plan.renewals)
    await withErrorPrefix(renewal.name, () => renewCertificate(renewal, deps));
  if (plan.renewals.length > 0) done.push(`certificates without a reload: ${plan.renewals.length} replaced`);
  return done;
}

const EDIT_RESULTS = { set: 'changed', add: 'added', del: 'removed' } as const;

async function updatePatterns(plan: PatternPlan, { socket, os, signal }: DataDeps): Promise<string> {
  const { copies, change } = plan;
  const [first] = copies;
  const deps = { socket, clock: os.clock, signal };
  const prefix = `${first?.kind === 'map' ? 'map' : 'ACL file'} without a reload`;
  if ('edit' in change && first !== undefined && (await editPatterns(first, change.edit, deps)))
    return `${prefix}: 1 line ${EDIT_RESULTS[change.edit.verb]}`;
  const whole = 'whole' in change ? change.whole : await parseCopies(plan, copies, os);
  await replacePatterns(whole, deps);
  const names = copies.length > 1 ? `, under ${copies.length} names` : '';
  return `${prefix}: ${plural(whole[0]?.entries.length ?? 0, 'line')}${names}`;
}

async function parseCopies(
  { dest, before, after }: ReplacedFile,
  copies: PatternPlan['copies'],
  os: DataDeps['os'],
): Promise<readonly Patterns[]> {
  const parse = (kind: PatternKind, file: Buffer) => parseInSlices(dest, parsePatterns(kind, file), os);
  const parsed: Patterns[] = [];
  for (const { kind, name } of copies) {
    const entries = await parse(kind, after);
    const sample = entries[0] ?? (await parse(kind, before))[0];
    if (sample === undefined) throw new Error(`${dest} had no entries, and has none now`);
    parsed.push({ kind, name, entries, sample });
  }
  await parseInSlices(dest, assertReplaceable(parsed), os);
  return parsed;
}

function parseInSlices<T>(dest: string, work: Sliced<T>, { clock }: DataDeps['os']): Promise<T> {
  return withErrorPrefix(dest, () => runInSlices(work, clock));
}

/** Collects the changed PEM files, and combines each certificate with its key. */
class CertificateFiles {
  readonly #inventory: Inventory;
  readonly #configuration: HaproxyConfiguration;
  readonly #siblings: Siblings;
  readonly #deps: DataDeps;
  /** The new contents, by the paths at which HAProxy reads them. */
  readonly #texts = new Map<string, string>();
  readonly #affected = new Set<LoadedFile>();

  constructor(inventory: Inventory, configuration: HaproxyConfiguration, deps: DataDeps) {
    this.#inventory = inventory;
    this.#configuration = configuration;
    this.#siblings = findSiblings(configuration.after);
    this.#deps = deps;
  }

  /** Returns the paths at which HAProxy has loaded the file as a certificate or as the key of one. */
  async add(dest: string, identity: FileIdentity, content: Buffer): Promise<readonly string[]> {
    // After `commit ssl ca-file`, the handshake would still tell clients the names of the old CAs.
    if ((await this.#inventory.copiesOf('ca', dest, identity)).length > 0)
      throw new Error(`${dest} is a ca-file`);
    const uncertain = this.#configuration.problem ?? findUncertainPath(this.#configuration.after);
    if (uncertain !== undefined) throw new Error(uncertain);
    if (content.length > MAX_PEM_BYTES) throw new Error(`${dest} is too large for HAProxy's socket`);
    const text = content.toString();
    const paths: string[] = [];
    const use = (certificate: LoadedFile, path: string): void => {
      this.#affected.add(certificate);
      this.#texts.set(path, text);
      paths.push(path);
    };
    for (const copy of await this.#inventory.copiesOf('certificate', dest, identity)) use(copy, copy.path);
    const mayBeSibling = dest.endsWith('.key') || !hasCertificate(text);
    for (const certificate of await this.#inventory.all('certificate')) {
      const key = certificate.stated !== undefined || mayBeSibling ? this.#keyPath(certificate) : undefined;
      if (key !== undefined && (await this.#deps.os.files.identify(key))?.id === identity.id)
        use(certificate, key);
    }
    if (this.#affected.size > MAX_RENEWALS)
      throw new Error(`more than ${MAX_RENEWALS} certificates have changed`);
    return paths;
  }

  async renewals(): Promise<readonly Renewal[]> {
    const renewals = [];
    for (const certificate of this.#affected) {
      const { name, path, stated } = certificate;
      if (stated?.hasExtraFiles) throw new Error(`${name} has options that only a reload applies`);
      for (const companion of COMPANION_SUFFIXES.map((suffix) => this.#siblings.pathOf(path, suffix)))
        if (await this.#deps.os.files.identify(companion))
          throw new Error(`only a reload reads ${companion}`);
      const pem = await this.#read(path);
      const keyPath = this.#keyPath(certificate);
      if (hasPrivateKey(pem) && stated?.key !== undefined && stated.key !== path)
        throw new Error(`${name} has a key both in its own file and in ${stated.key}`);
      // At run time, HAProxy doesn't look for the key on the disk.
      const key = hasPrivateKey(pem) || keyPath === undefined ? '' : await this.#read(keyPath);
      // A reload takes no chain from there.
      if (hasCertificate(key)) throw new Error(`${keyPath} contains a certificate`);
      renewals.push(await withErrorPrefix(name, () => parseRenewal(name, `${pem}\n${key}`)));
    }
    return renewals;
  }

  #keyPath({ path, stated }: LoadedFile): string | undefined {
    if (stated !== undefined) return stated.key;
    return this.#siblings.hasKey ? this.#siblings.pathOf(path, '.key') : undefined;
  }

  async #read(path: string): Promise<string> {
    const changed = this.#texts.get(path);
    if (changed !== undefined) return changed;
    const { os, recipient } = this.#deps;
    const file = await os.files.read(path, MAX_PEM_BYTES);
    if (file === undefined) throw new Error(`there is no ${path}`);
    assertMayReceive(recipient, path, file.untrustedUid);
    return file.text;
  }
}

/** Any user can start a process that looks like HAProxy and lists any file. It must not learn a secret that way. */
function assertMayReceive(recipient: number | undefined, name: string, owner: number | undefined): void {
  if (recipient !== undefined && owner !== recipient)
    throw new Error(
      `HAProxy's master process or its socket belongs to user ${recipient}, who doesn't own ${name}`,
    );
}

/** Adds the name of a file to the message of an error. */
async function withErrorPrefix<T>(name: string, action: () => T | Promise<T>): Promise<T> {
  try {
    return await action();
  } catch (error) {
    throw new Error(`${name}: ${messageOf(error)}`, { cause: error });
  }
}
