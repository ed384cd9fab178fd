// Data files are maps, ACL files and certificates: what HAProxy's configuration refers to, and its runtime API can
// replace.
import { messageOf, runInSlices } from '../../../lib/index.js';
import { plural } from '../../../lib/text/index.js';
import type { Host, ProcessInfo } from '../host.js';
import type { StepResult } from '../steps.js';
import type { FileChange } from '../types.js';
import {
  assertNoSharedHost,
  hasPrivateKey,
  isPem,
  parseRenewal,
  type Renewal,
  renewCertificate,
} from './certificates.js';
import type { CommandSocket } from './command-socket.js';
import { Inventory } from './inventory.js';
import { type PatternKind, type Patterns, parsePatterns, replacePatterns } from './patterns.js';

/** The roles of services/haproxy.toml whose files are never a configuration. */
const DATA_ROLES: ReadonlySet<string | undefined> = new Set(['map', 'acl', 'certificate']);

/** With more certificates than this, a reload takes less time. */
const MAX_RENEWALS = 100;
const MAX_PEM_BYTES = 64 * 1024;
const KEY_SUFFIX = '.key';
/** Files beside a certificate that only a reload reads. */
const COMPANION_SUFFIXES = ['.ocsp', '.issuer', '.sctl'];

export const hasDataRole = ({ role }: FileChange): boolean => DATA_ROLES.has(role);

/** How the data files of a change reach the running process. */
export interface DataPlan {
  /** The copies of at most one map or ACL file. */
  readonly patterns: readonly Patterns[];
  readonly renewals: readonly Renewal[];
  /** The remaining files, which may be configurations. */
  readonly others: readonly FileChange[];
}

interface DataDeps {
  readonly socket: CommandSocket;
  /** The user who controls the socket or the process. Undefined if that is root or confetd's own user. */
  readonly recipient: number | undefined;
  readonly host: Host;
  readonly main: ProcessInfo;
  readonly signal: AbortSignal;
}

/** A file that is replaced: neither new nor removed, and with a known content in the running process. */
interface ReplacedDataFile {
  readonly dest: string;
  readonly before: Buffer;
  readonly after: Buffer;
}

/** Plans and performs the live update of data files, for one change. */
export class DataUpdate {
  readonly #deps: DataDeps;
  readonly #inventory: Inventory;

  constructor(deps: DataDeps) {
    this.#deps = deps;
    this.#inventory = new Inventory(deps);
  }

  /**
   * Changes nothing, and may be called before or after the swap. Throws, with the reason, if the result of a live update
   * could differ from that of a reload.
   */
  async plan(files: readonly FileChange[]): Promise<DataPlan> {
    const { host, recipient } = this.#deps;
    const patternFiles: (readonly Patterns[])[] = [];
    const others: FileChange[] = [];
    const certificates = new CertificateFiles(this.#inventory, this.#deps);
    for (const file of files) {
      const { dest, before, after, role } = file;
      if (role === 'main' || before === undefined || after === undefined) {
        if (hasDataRole(file)) throw new Error(describeUnknown(file));
        others.push(file);
        continue;
      }
      const copies = await this.#planPatterns({ dest, before, after });
      if (copies.length > 0) patternFiles.push(copies);
      const isCertificate = isPem(after) && (await certificates.add(dest, after));
      if (copies.length > 0 || isCertificate)
        assertMayReceive(recipient, dest, (await host.files.identify(dest))?.uid);
      else if (hasDataRole(file))
        throw new Error(`HAProxy doesn't list ${dest} as a map, an ACL file or a certificate`);
      else others.push(file);
    }
    // Certificates don't count: a handshake is over before any rule is evaluated.
    if (patternFiles.length > 0 && patternFiles.length + others.length > 1)
      throw new Error('several files have changed, and only a reload switches them at the same instant');
    const renewals = await certificates.renewals();
    if (renewals.length > 0)
      await assertNoSharedHost(renewals, await this.#inventory.names('certificate'), this.#deps);
    return { patterns: patternFiles.flat(), renewals: renewals.map(({ renewal }) => renewal), others };
  }

  /** If this fails, the process may have a part of the change, and the reload that follows completes it. */
  async run(plan: DataPlan): Promise<StepResult> {
    try {
      return { ok: true, text: (await this.#apply(plan)).join('; ') };
    } catch (error) {
      return { ok: false, text: `can't change the running process: ${messageOf(error)}` };
    }
  }

  /** Returns descriptions of what was changed. */
  async #apply({ patterns, renewals }: DataPlan): Promise<readonly string[]> {
    const { host } = this.#deps;
    const done: string[] = [];
    const [first] = patterns;
    if (first !== undefined) {
      await withErrorPrefix(first.name, () =>
        replacePatterns(patterns, { ...this.#deps, clock: host.clock }),
      );
      const names = patterns.length > 1 ? `, under ${patterns.length} names` : '';
      const noun = first.kind === 'map' ? 'map' : 'ACL file';
      done.push(`${noun} without a reload: ${plural(first.entries.length, 'line')}${names}`);
    }
    for (const renewal of renewals)
      await withErrorPrefix(renewal.name, () => renewCertificate(renewal, this.#deps));
    if (renewals.length > 0) done.push(`certificates without a reload: ${renewals.length} replaced`);
    return done;
  }

  async #planPatterns({ dest, before, after }: ReplacedDataFile): Promise<readonly Patterns[]> {
    const maps = await this.#inventory.namesOf('map', dest);
    const names = new Set([...maps, ...(await this.#inventory.namesOf('acl', dest))]);
    const parse = (kind: PatternKind, file: Buffer): Promise<readonly string[]> =>
      withErrorPrefix(dest, () =>
        runInSlices(parsePatterns(kind, file), () => this.#deps.host.clock.yield()),
      );
    const copies: Patterns[] = [];
    for (const name of names) {
      const kind = maps.includes(name) ? 'map' : 'acl';
      const entries = await parse(kind, after);
      const sample = entries[0] ?? (await parse(kind, before))[0];
      if (sample === undefined) throw new Error(`${dest} had no entries, and has none now`);
      copies.push({ kind, name, entries, sample });
    }
    return copies;
  }
}

/** Collects the changed PEM files, and combines each certificate with its key. */
class CertificateFiles {
  readonly #inventory: Inventory;
  readonly #deps: DataDeps;
  /** The new contents, by HAProxy's name for the file. */
  readonly #texts = new Map<string, string>();
  /** For each affected certificate, all of HAProxy's names for it. */
  readonly #aliases = new Map<string, readonly string[]>();

  constructor(inventory: Inventory, deps: DataDeps) {
    this.#inventory = inventory;
    this.#deps = deps;
  }

  /** Returns whether HAProxy has loaded the file as a certificate or as the key of one. */
  async add(dest: string, content: Buffer): Promise<boolean> {
    // After `commit ssl ca-file`, the handshake would still tell clients the names of the old CAs.
    if ((await this.#inventory.namesOf('ca', dest)).length > 0) throw new Error(`${dest} is a ca-file`);
    let isLoaded = false;
    for (const suffix of dest.endsWith(KEY_SUFFIX) ? ['', KEY_SUFFIX] : ['']) {
      const names = await this.#inventory.namesOf('certificate', dest, suffix);
      if (names.length > 0 && content.length > MAX_PEM_BYTES)
        throw new Error(`${dest} is too large for HAProxy's socket`);
      for (const name of names) {
        this.#texts.set(`${name}${suffix}`, content.toString());
        if (suffix === '' || !this.#aliases.has(name))
          this.#aliases.set(name, suffix === '' ? names : [name]);
        isLoaded = true;
      }
    }
    if (this.#aliases.size > MAX_RENEWALS)
      throw new Error(`more than ${MAX_RENEWALS} certificates have changed`);
    return isLoaded;
  }

  async renewals(): Promise<readonly { renewal: Renewal; aliases: readonly string[] }[]> {
    const renewals = [];
    for (const [name, aliases] of this.#aliases) {
      for (const suffix of COMPANION_SUFFIXES)
        if (await this.#inventory.exists(`${name}${suffix}`))
          throw new Error(`only a reload reads ${name}${suffix}`);
      const pem = await this.#read(name);
      // At run time, HAProxy doesn't look for the key on the disk.
      const key = hasPrivateKey(pem) ? '' : await this.#read(`${name}${KEY_SUFFIX}`);
      renewals.push({
        renewal: await withErrorPrefix(name, () => parseRenewal(name, `${pem}\n${key}`)),
        aliases,
      });
    }
    return renewals;
  }

  async #read(name: string): Promise<string> {
    const changed = this.#texts.get(name);
    if (changed !== undefined) return changed;
    const { host, recipient } = this.#deps;
    const file = await host.files.read(await this.#inventory.pathOf(name), MAX_PEM_BYTES);
    if (file === undefined) throw new Error(`there is no ${name}`);
    assertMayReceive(recipient, name, file.untrustedUid);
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

function describeUnknown({ dest, after }: FileChange): string {
  return after === undefined
    ? `${dest} was removed`
    : `${dest} is new, or confetd doesn't know which version of it HAProxy has`;
}

/** Adds the name of a file to the message of an error. */
async function withErrorPrefix<T>(name: string, action: () => T | Promise<T>): Promise<T> {
  try {
    return await action();
  } catch (error) {
    throw new Error(`${name}: ${messageOf(error)}`, { cause: error });
  }
}
