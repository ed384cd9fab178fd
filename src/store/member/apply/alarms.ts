import { type ByteString, ConfetdError, etcdError } from '../../../lib/index.ts';
import {
  type AlarmMember,
  type AlarmRequest,
  AlarmRequest_AlarmAction,
  AlarmType,
} from '../../../proto/generated/etcd_rpc.ts';
import type { RowAccess } from '../../mvcc/index.ts';

/** One row per raised alarm: the member ID as 8 bytes, then the type. The limit bounds what one listing reads. */
const MAX_ALARMS = 2_000;
const RAISED = Buffer.from([1]);

function rowKey({ memberID, alarm }: AlarmMember): ByteString {
  // Clients can send any 32-bit number as the alarm type.
  const typeBytes = Math.abs(alarm) < 0x80 ? 1 : 4;
  const key = Buffer.alloc(8 + typeBytes);
  key.writeBigUInt64BE(memberID);
  key.writeIntBE(alarm, 8, typeBytes);
  return key.toString('latin1');
}

/**
 * Raised alarms. They are replicated because they decide which requests are rejected when they are applied; that must
 * never depend on a member's own view of its disk.
 */
export class Alarms {
  #raised: AlarmMember[] = [];

  constructor(rows: Pick<RowAccess, 'range'>) {
    this.load(rows);
  }

  /** Reads the alarms of a state that was just opened or restored from a snapshot. */
  load(rows: Pick<RowAccess, 'range'>): void {
    this.#raised = rows.range({ start: '', end: undefined, limit: MAX_ALARMS }).map(({ key }) => {
      const bytes = Buffer.from(key, 'latin1');
      return { memberID: bytes.readBigUInt64BE(0), alarm: bytes.readIntBE(8, bytes.length - 8) as AlarmType };
    });
  }

  get raised(): readonly AlarmMember[] {
    return this.#raised;
  }

  isRaised(alarm: AlarmType): boolean {
    return this.#raised.some((member) => member.alarm === alarm);
  }

  /** The raised alarms of a type; all for `None`. */
  matching(alarm: AlarmType): AlarmMember[] {
    return this.#raised.filter((raised) => alarm === AlarmType.None || raised.alarm === alarm);
  }

  rejectIfCorrupt(): void {
    if (this.isRaised(AlarmType.Corrupt)) throw etcdError('corrupt');
  }

  /** Applies a request and returns the alarms that it concerns: all matching ones (get), or those that it changed. */
  apply(rows: RowAccess, request: AlarmRequest): AlarmMember[] {
    const { action, memberID, alarm } = request;
    switch (action) {
      case AlarmRequest_AlarmAction.Activate:
        return this.#activate(rows, { memberID, alarm });
      case AlarmRequest_AlarmAction.Deactivate:
        return this.#deactivate(rows, { memberID, alarm });
      case AlarmRequest_AlarmAction.Get:
        return this.matching(alarm);
      default:
        // An action that only newer clients know changes nothing.
        return [];
    }
  }

  #activate(rows: RowAccess, requested: AlarmMember): AlarmMember[] {
    if (requested.alarm === AlarmType.None) return [];
    if (rows.get(rowKey(requested)) === undefined) {
      if (this.#raised.length >= MAX_ALARMS)
        throw new ConfetdError(
          'resource_exhausted',
          'confetd: too many alarms: run `confetctl alarm disarm`',
        );
      rows.put(rowKey(requested), RAISED);
      this.#raised = [...this.#raised, requested];
    }
    return [requested];
  }

  #deactivate(rows: RowAccess, requested: AlarmMember): AlarmMember[] {
    const disarmed = this.#raised.filter((raised) => rowKey(raised) === rowKey(requested));
    for (const raised of disarmed) rows.remove(rowKey(raised));
    this.#raised = this.#raised.filter((raised) => !disarmed.includes(raised));
    return disarmed;
  }
}
