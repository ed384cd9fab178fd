// Keeps values and the output of commands out of the records that narrow roles read: see `records/private-texts.ts`.

import type { Client } from '../client/index.ts';
import { lacksPermission, Mutex } from '../lib/index.ts';
import { type Clock, sleep } from '../lib/io/index.ts';
import { bytesOf, byteText, parseJson } from '../lib/text/index.ts';
import {
  AuthService,
  Compare,
  Compare_CompareResult,
  Compare_CompareTarget,
  type RequestOp,
  type TxnRequest,
  type TxnResponse,
} from '../proto/generated/etcd_rpc.ts';
import { modifiedAt, rangeOp } from '../proto/index.ts';
import { REASONS } from '../render/index.ts';
import { type Entry, type FleetApi, isUnreachable, withPrefix } from './api.ts';
import { ALIVE_PREFIX, CLAIM_ID_PREFIX } from './keys.ts';
import { grantAnonymous, OnDemandLease } from './leases/lease.ts';
import type { ProcessLeases } from './leases/process-leases.ts';
import { hasPermissions } from './permissions.ts';
import { NOTES, privateKey } from './records/private-texts.ts';
import { put, readKey, remove } from './records/single-key.ts';
import { summarizeDrain } from './requests/drain-summary.ts';
import { ANSWERS_PREFIX, FULL_ANSWERS_PREFIX } from './requests/keys.ts';
import type { FleetAnswer } from './requests/records.ts';

type Place = keyof typeof NOTES | 'record';

/** How soon a stored record follows a change of its texts' place, as when authentication is enabled. */
const REVIEW_MS = 15_000;
/** How long private texts outlive their writer. */
const LEASE_TTL_SECONDS = 3_600;

type Written = Pick<Entry, 'key' | 'value' | 'lease'> & { readonly place: Place };

export interface PrivateWriterDeps {
  readonly api: FleetApi;
  readonly hasUsers: () => Promise<boolean>;
  readonly leases: ProcessLeases;
  readonly clock: Clock;
}

/** Returns a store that splits each record which it puts, in the same transaction. Reviews end with the signal. */
export function writingPrivateTexts(deps: PrivateWriterDeps, signal: AbortSignal): FleetApi {
  const writer = new PrivateWriter(deps, signal);
  return { ...deps.api, txn: (request) => writer.txn(request) };
}

/** Only root may ask a store that has users. A store that doesn't know the call may have some too. */
export async function storeHasUsers(client: Client): Promise<boolean> {
  try {
    return (await client.call(AuthService.authStatus, {}, 'read')).enabled;
  } catch (error) {
    if (isUnreachable(error)) throw error;
    return true;
  }
}

class PrivateWriter {
  readonly #deps: PrivateWriterDeps;
  readonly #signal: AbortSignal;
  /** The whole records that this process has stored with such texts, by key. */
  readonly #written = new Map<string, Written & Pick<Entry, 'modRevision'>>();
  /** The keys of the records for which this process has stored private texts, and not deleted them. */
  readonly #withTexts = new Set<string>();
  /** Not the record's own lease, which only those could then use who may write the private directory. */
  readonly #lease: OnDemandLease;
  readonly #leaseMutex = new Mutex();
  #isReviewing = false;

  constructor(deps: PrivateWriterDeps, signal: AbortSignal) {
    this.#deps = deps;
    this.#signal = signal;
    this.#lease = new OnDemandLease(LEASE_TTL_SECONDS, deps, grantAnonymous);
  }

  async txn(request: TxnRequest): Promise<TxnResponse> {
    const records: Written[] = [];
    const success: RequestOp[] = [];
    for (const operation of request.success) {
      const put = operation.request?.$case === 'requestPut' ? operation.request.value : undefined;
      const record = put && { key: byteText(put.key), value: byteText(put.value), lease: put.lease };
      if (record !== undefined && split(record, '').texts.length > 0) {
        const placed = { ...record, place: await this.#placeFor(record.key) };
        records.push(placed);
        success.push(...(await this.#putsOf(placed)));
      } else success.push(operation);
    }
    const response = await this.#deps.api.txn({ ...request, success });
    const modRevision = response.header?.revision ?? 0;
    for (const one of response.succeeded ? records : []) {
      this.#written.set(one.key, { ...one, modRevision });
      if (one.place === 'private') this.#withTexts.add(one.key);
    }
    if (this.#written.size > 0 && !this.#isReviewing) void this.#keepReviewing();
    return response;
  }

  async #placeFor(key: string): Promise<Place> {
    const { api, hasUsers } = this.#deps;
    if (!(await hasUsers())) return 'record';
    if (await runsOlderRelease(api)) return 'upgrading';
    return (await hasPermissions(api, { read: [], readwrite: [privateKey(key)] })) ? 'private' : 'denied';
  }

  async #putsOf({ place, ...record }: Written): Promise<readonly RequestOp[]> {
    if (place === 'record') return [put(record)];
    const { value, texts } = split(record, NOTES[place]);
    if (place !== 'private') return [put({ ...record, value })];
    const lease = await this.#leaseMutex.run(() => this.#lease.renewOrAcquire());
    // The record of a halt has no lease, because it outlives the host that has failed.
    const own = { key: privateKey(record.key), value: JSON.stringify(texts), lease: record.lease && lease };
    return [put({ ...record, value }), put(own)];
  }

  async #keepReviewing(): Promise<void> {
    this.#isReviewing = true;
    while (this.#written.size > 0) {
      await sleep(this.#deps.clock, REVIEW_MS, this.#signal);
      if (this.#signal.aborted) return;
      // The owner of a record meets the same errors of the store, and reports them.
      await this.#lease.renew().catch(() => undefined);
      for (const record of [...this.#written.values()]) await this.#review(record).catch(() => undefined);
    }
    this.#isReviewing = false;
  }

  /** Stores a record again if its texts belong elsewhere now, and deletes private texts that nothing may refer to. */
  async #review(record: Written & Pick<Entry, 'modRevision'>): Promise<void> {
    const { api } = this.#deps;
    const { key } = record;
    const stored = await readKey(api, key);
    const compare = [modifiedAt(bytesOf(key), stored?.modRevision ?? 0)];
    const isOwn = stored?.modRevision === record.modRevision;
    // An operator who pauses a halted rollout stores its record again, with the note.
    const isInUse = isOwn || stored?.value.includes(NOTES.private) === true;
    const place = isInUse ? await this.#placeFor(key) : undefined;
    if (place !== 'private' && this.#withTexts.has(key)) {
      const success = [remove(privateKey(key))];
      const deletion = await api.txn({ compare, success, failure: [] }).catch((error: unknown) => {
        if (!lacksPermission(error)) throw error;
      });
      if (deletion?.succeeded === false) return;
      this.#withTexts.delete(key);
    }
    if (place === record.place) return;
    // The revision of an answer says which process has given it.
    if (isOwn && !key.startsWith(FULL_ANSWERS_PREFIX))
      await this.txn({ compare, success: [put(record)], failure: [] });
    else if (this.#written.get(key) === record) this.#written.delete(key);
  }
}

/** The templates and hooks of confetd 0.2 take the private directory for data. */
async function runsOlderRelease(api: FleetApi): Promise<boolean> {
  const alive = withPrefix(ALIVE_PREFIX);
  const areAllNewer = Compare.fromPartial({
    ...alive,
    target: Compare_CompareTarget.Value,
    result: Compare_CompareResult.Greater,
    targetUnion: { $case: 'value', value: bytesOf(CLAIM_ID_PREFIX) },
  });
  // The comparison also fails if there is no such key.
  const failure = [rangeOp({ ...alive, countOnly: true })];
  const { responses } = await api.txn({ compare: [areAllNewer], success: [], failure });
  return responses.some(({ response }) => response?.$case === 'responseRange' && response.value.count > 0);
}

/** Takes the texts that may quote something out of a record. */
function split(
  { key, value }: Pick<Entry, 'key' | 'value'>,
  note: string,
): { value: string; texts: string[] } {
  const texts: string[] = [];
  // The summaries of drains have only fixed phrases.
  if (key.startsWith(ANSWERS_PREFIX)) return { value, texts };
  const record = parseJson(value, function (this: Fields, name, text: unknown) {
    // A record that is read and stored again has its note already.
    const isText = typeof text === 'string' && text !== '' && !Object.values(NOTES).includes(text);
    const words = isText ? publicWords(name, this) : undefined;
    if (!isText || words === undefined) return text;
    texts.push(text);
    return words === '' ? note : `${words} ${note}`;
  });
  return { value: JSON.stringify(record), texts };
}

/** The object of which a text is a field. */
interface Fields extends Partial<FleetAnswer<'drain'>> {
  readonly code?: string;
  readonly message?: string;
  readonly summary?: string;
  readonly rolledBack?: boolean;
}

/** What everybody may know in place of a field, by the field's name in any record; undefined if it quotes nothing. */
function publicWords(name: string, fields: Fields): string | undefined {
  const { code = '', message, summary = code, rolledBack, state, connections = 0 } = fields;
  switch (name) {
    case 'message': {
      const quotes = Object.hasOwn(REASONS, code) && REASONS[code as keyof typeof REASONS].quotes;
      if (quotes === 'nothing' || quotes === 'names' || message === summary) return undefined;
      return summary && `${summary}${rolledBack ? ', and the file was rolled back' : ''}:`;
    }
    // Of a drain, or of the halt of a rollout.
    case 'reason':
      if (state === 'drained' || (state === 'pending' && connections > 0)) return undefined;
      return (state && summarizeDrain({ state }).reason) ?? '';
    case 'failure':
      return 'the drain is going to fail';
    case 'downBackends':
      return 'a backend';
    // Of a list sync.
    case 'problem':
      return '';
    default:
      return undefined;
  }
}
