import { createHash } from 'node:crypto';
import { codeOf } from '../../lib/index.ts';
import { bytesOf } from '../../lib/text/index.ts';
import type { Compare, RequestOp } from '../../proto/generated/etcd_rpc.ts';
import { modifiedAt } from '../../proto/index.ts';
import { type FleetApi, singleKey } from '../api.ts';
import {
  ALIVE_PREFIX,
  DETAILS_PREFIX,
  HOSTS_PREFIX,
  hostKeys,
  MEMBERS_PREFIX,
  RESOURCES_PREFIX,
  STOPPED_PREFIX,
} from '../keys.ts';
import { grantAnonymous, OnDemandLease } from '../leases/lease.ts';
import type { ProcessLeases } from '../leases/process-leases.ts';
import { hasLease, hasValue, notPutAfter } from '../records/compares.ts';
import { put, readKey, remove } from '../records/single-key.ts';
import { widenSubtrees } from './bounds.ts';
import { detailsFingerprint, NO_DETAILS, storedDetails } from './details.ts';
import type { Host } from './list.ts';
import type { NameClaim } from './name-claim.ts';
import { PROTOCOL } from './protocol.ts';
import { readFleet } from './read.ts';
import type { HostReport } from './report.ts';
import type { HostSummary } from './summary.ts';

export interface RecordWriterDeps {
  readonly api: FleetApi;
  readonly leases: ProcessLeases;
  readonly claim: Pick<NameClaim, 'id' | 'name' | 'wanted'>;
  readonly ttlMs: number;
}

/** What a summary says about the daemon that writes it. */
type Source = Pick<HostSummary, 'version' | 'digest' | 'member'>;

/** The records that a summary names by their hashes. */
const SHARED_RECORDS = [
  ['details', DETAILS_PREFIX],
  ['resources', RESOURCES_PREFIX],
] as const;

/** In characters of JSON. */
const MAX_SERVED_LENGTH = 5_000;

/** 48 bits in base64. */
const HASH_LENGTH = 8;

/**
 * Writes those of a host's records that have changed, in one transaction, and only while the host has its name. A method
 * that returns false has found other records in the store than it had written. The next `write` then replaces all.
 */
export class RecordWriter {
  readonly #deps: RecordWriterDeps;
  readonly #lease: OnDemandLease;
  #written:
    | { readonly name: string; readonly summary: HostSummary; readonly modRevision: number }
    | undefined;

  constructor(deps: RecordWriterDeps) {
    this.#deps = deps;
    this.#lease = new OnDemandLease(Math.ceil(deps.ttlMs / 1_000), deps, grantAnonymous);
  }

  /** Whether the store has records under the host's present name, as far as is known. */
  get hasWritten(): boolean {
    return this.#written?.name === this.#deps.claim.name;
  }

  async write(report: HostReport, source: Source): Promise<boolean> {
    const { name } = this.#deps.claim;
    const written = this.hasWritten ? this.#written : undefined;
    const summary = summaryOf(report, source);
    if (written !== undefined && encode(written.summary) === encode(summary)) return true;
    const lease = await this.#lease.acquire();
    const operations = [put({ key: HOSTS_PREFIX + name, value: encode(summary), lease })];
    for (const [kind, prefix] of SHARED_RECORDS) {
      if (summary[kind] === written?.summary[kind]) continue;
      const record = { key: prefix + name, value: encodeShared(kind, summary, report), lease };
      operations.push(summary[kind] === '' ? remove(record.key) : put(record));
    }
    const { former, unclaimed } = await this.#findFormerNames(
      written === undefined ? source.member : undefined,
    );
    operations.push(...former.flatMap((host) => hostKeys(host.name).map(remove)));
    if (written === undefined) operations.push(remove(STOPPED_PREFIX + name));
    const hasManagedFiles = summary.files > 0 || former.some(({ isRequired }) => isRequired);
    if (source.member !== undefined && hasManagedFiles && !written?.summary.files)
      operations.push(put({ key: MEMBERS_PREFIX + name, value: source.member }));
    const compares =
      written === undefined ? unclaimed : [modifiedAt(bytesOf(HOSTS_PREFIX + name), written.modRevision)];
    const modRevision = await this.#commit(name, compares, operations);
    this.#written = modRevision === undefined ? undefined : { name, summary, modRevision };
    return modRevision !== undefined;
  }

  /** Renews the lease, and checks that the summary is still there: a restore may have brought back an older one. */
  async refresh(): Promise<boolean> {
    await this.#lease.renew();
    if (this.#written === undefined) return true;
    const { name, modRevision } = this.#written;
    const isUnchanged = modifiedAt(bytesOf(HOSTS_PREFIX + name), modRevision);
    const { succeeded } = await this.#deps.api.txn({ compare: [isUnchanged], success: [], failure: [] });
    if (!succeeded) this.#written = undefined;
    return succeeded;
  }

  /** Says in the summary that the host has stopped, and deletes its `alive` key in the same revision. */
  async markStopped(subtrees: readonly string[]): Promise<void> {
    if (this.#written === undefined) return;
    const { name, summary } = this.#written;
    const served = subtrees.length === 0 ? undefined : widenSubtrees(MAX_SERVED_LENGTH, subtrees);
    const last = encode({ ...summary, stopped: true, served });
    const lease = await this.#lease.acquire();
    const operations = [put({ key: HOSTS_PREFIX + name, value: last, lease }), remove(ALIVE_PREFIX + name)];
    if (served !== undefined && summary.member !== undefined)
      operations.push(put({ key: STOPPED_PREFIX + name, value: last }));
    await this.#commit(name, [], operations);
  }

  /**
   * Deletes all records in one transaction. Call it after the host has released its `alive` key. The name is still the
   * host's if nobody else has claimed it or reported under it. Returns whether the name has no records now.
   */
  async deleteAll(): Promise<boolean> {
    const { api, claim } = this.#deps;
    const summaryKey = HOSTS_PREFIX + claim.name;
    const compare = [
      modifiedAt(bytesOf(ALIVE_PREFIX + claim.name), 0),
      hasLease(singleKey(summaryKey), this.#lease.id ?? 0n),
    ];
    const { succeeded } = await api.txn({ compare, success: hostKeys(claim.name).map(remove), failure: [] });
    // An earlier attempt may have succeeded without a response.
    if (!succeeded && (await readKey(api, summaryKey)) !== undefined) return false;
    // Each pod would otherwise leave a lease behind for an hour.
    await this.#lease.revoke().catch(() => undefined);
    return true;
  }

  /**
   * The hosts that are this member under a former name, which drains would wait for, and the comparisons that fail if
   * another host takes such a name. The configured name is never a former one, since `NAME~2` may return to it.
   */
  async #findFormerNames(member: string | undefined): Promise<{ former: Host[]; unclaimed: Compare[] }> {
    if (member === undefined) return { former: [], unclaimed: [] };
    const { api, claim } = this.#deps;
    const { hosts, revision } = await readFleet(api);
    const former = hosts.filter(
      (host) => host.member === member && ![claim.name, claim.wanted].includes(host.name),
    );
    return {
      former,
      unclaimed: former.map(({ name }) => notPutAfter(singleKey(ALIVE_PREFIX + name), revision)),
    };
  }

  /** Returns the revision, or undefined if a comparison has failed or the lease is gone. */
  async #commit(name: string, compares: Compare[], success: RequestOp[]): Promise<number | undefined> {
    const { api, claim } = this.#deps;
    const hasName = hasValue(bytesOf(ALIVE_PREFIX + name), bytesOf(claim.id));
    try {
      const { succeeded, header } = await api.txn({ compare: [hasName, ...compares], success, failure: [] });
      return succeeded ? header?.revision : undefined;
    } catch (error) {
      if (codeOf(error) !== 'not_found') throw error;
      this.#lease.forget();
      return undefined;
    }
  }
}

/** All records that a running host has for a report. */
export function recordsOf(
  name: string,
  report: HostReport,
  source: Source,
): { key: string; value: string }[] {
  const summary = summaryOf(report, source);
  return [
    { key: ALIVE_PREFIX + name, value: '' },
    { key: HOSTS_PREFIX + name, value: encode(summary) },
    ...SHARED_RECORDS.map(([kind, prefix]) => ({
      key: prefix + name,
      value: encodeShared(kind, summary, report),
    })),
  ];
}

function summaryOf(report: HostReport, source: Source): HostSummary {
  const fingerprint = detailsFingerprint(report.details);
  return {
    ...report.summary,
    ...source,
    protocol: PROTOCOL,
    details: fingerprint === detailsFingerprint(NO_DETAILS) ? '' : hash(fingerprint),
    resources: hash(JSON.stringify(report.resources)),
    stopped: false,
  };
}

function encodeShared(kind: 'details' | 'resources', summary: HostSummary, report: HostReport): string {
  const record = kind === 'details' ? storedDetails(report.details) : report.resources;
  return JSON.stringify({ hash: summary[kind], ...record });
}

function hash(text: string): string {
  return createHash('sha256').update(text).digest('base64url').slice(0, HASH_LENGTH);
}

/** Omits the fields that have their default, because each change of a key writes this on every host. */
function encode({ state, revision, version, digest, ...optional }: HostSummary): string {
  const fields = Object.entries(optional).filter(([, value]) => value);
  return JSON.stringify({ state, revision, ...Object.fromEntries(fields), version, digest });
}
