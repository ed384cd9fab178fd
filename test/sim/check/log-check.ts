import { type Entry, EntryType, type SnapshotMetadata } from '../../../src/proto/generated/raft.ts';
import { decodeRequest } from '../../../src/store/member/log/entry-codec.ts';
import type { Applied } from '../observe.ts';
import type { Violations } from './violations.ts';

/** What the cluster has agreed on at one index. */
interface CommittedEntry {
  readonly term: number;
  readonly data: number;
  readonly by: string;
}

interface AppliedState {
  readonly revision: number;
  readonly rows: number;
  readonly conf: string | undefined;
  readonly by: string;
}

/** The progress of one process of a member. */
interface Progress {
  committed: number;
  applied: number;
}

export interface LogCheckPorts {
  readonly violations: Violations;
  /** Called once for each lease, when its revocation is first seen as committed. */
  readonly revoked: (lease: bigint, index: number) => void;
}

/**
 * Raft's guarantees (Raft paper, figure 3): one leader per term and one entry per index. It follows that all members
 * have the same state and configuration at the same index.
 */
export class LogCheck {
  readonly #violations: Violations;
  readonly #revoked: LogCheckPorts['revoked'];
  readonly #leaders = new Map<number, string>();
  readonly #log = new Map<number, CommittedEntry>();
  readonly #states = new Map<number, AppliedState>();
  /** Indexes of the applied configuration changes in ascending order, and the resulting configurations. */
  readonly #confs: { readonly index: number; readonly conf: string }[] = [];
  readonly #progress = new Map<object, Progress>();
  lastIndex = 0;

  constructor({ violations, revoked }: LogCheckPorts) {
    this.#violations = violations;
    this.#revoked = revoked;
  }

  get elections(): number {
    return this.#leaders.size;
  }

  /** Called when a member acts as leader. Returns true the first time in a term. */
  leads(term: number, who: string): boolean {
    const known = this.#leaders.get(term);
    if (known === who) return false;
    if (known === undefined) this.#leaders.set(term, who);
    else this.#violations.add('one leader per term', `${known} and ${who} lead in term ${term}`);
    return known === undefined;
  }

  committed(process: object, who: string, entries: readonly Entry[]): void {
    for (const entry of entries) {
      const { index, term } = entry;
      const own = { term, data: digest(entry), by: who };
      const known = this.#log.get(index);
      if (known === undefined) this.#recordFirstCommit(entry, own);
      else if (known.term !== term || known.data !== own.data) {
        this.#violations.add(
          'committed logs are equal',
          `at ${index} ${known.by} has an entry of term ${known.term}, ${who} one of term ${term}${known.term === term ? ' with other data' : ''}`,
        );
      }
      this.#checkConsecutive(process, who, 'committed', index);
    }
  }

  #recordFirstCommit(entry: Entry, agreed: CommittedEntry): void {
    this.#log.set(entry.index, agreed);
    this.lastIndex = Math.max(this.lastIndex, entry.index);
    if (entry.type !== EntryType.NORMAL || entry.data.length === 0) return;
    const { kind } = decodeRequest(entry.data);
    if (kind?.$case === 'leaseRevoke') this.#revoked(kind.value.ID, entry.index);
  }

  applied(process: object, who: string, { index, revision, rows, conf }: Applied): void {
    this.#checkConsecutive(process, who, 'applied', index);
    const known = this.#states.get(index);
    if (known === undefined) {
      this.#states.set(index, { revision, rows, conf, by: who });
      if (conf !== undefined) this.#confs.push({ index, conf });
      return;
    }
    if (known.revision !== revision || known.rows !== rows) {
      this.#violations.add(
        'applied states are equal',
        `entry ${index} created revision ${known.revision} on ${known.by} and ${revision} on ${who}; rows ${known.rows === rows ? 'equal' : 'differ'}`,
      );
    }
    if (known.conf !== conf) this.#reportConfMismatch(index, known.by, known.conf, who, conf);
  }

  installed(process: object, who: string, { index }: SnapshotMetadata, conf: string): void {
    const own = this.#progressOf(process);
    own.committed = Math.max(own.committed, index);
    own.applied = Math.max(own.applied, index);
    const agreed = this.#confs.findLast((change) => change.index <= index);
    if (agreed !== undefined && agreed.conf !== conf)
      this.#reportConfMismatch(index, 'the log', agreed.conf, who, conf);
  }

  #reportConfMismatch(
    index: number,
    by: string,
    theirs: string | undefined,
    who: string,
    own: string | undefined,
  ): void {
    this.#violations.add('configurations are equal', `at ${index} ${by} has ${theirs}, ${who} ${own}`);
  }

  #progressOf(process: object): Progress {
    let own = this.#progress.get(process);
    if (own === undefined) {
      own = { committed: 0, applied: 0 };
      this.#progress.set(process, own);
    }
    return own;
  }

  #checkConsecutive(process: object, who: string, stage: 'committed' | 'applied', index: number): void {
    const own = this.#progressOf(process);
    if (own[stage] !== 0 && index !== own[stage] + 1)
      this.#violations.add('entries come in order', `${who} has ${stage} ${index} after ${own[stage]}`);
    own[stage] = index;
  }
}

function digest({ type, data }: Entry): number {
  let hash = 0x811c9dc5 ^ type;
  for (let at = 0; at < data.length; at++) hash = Math.imul(hash ^ (data[at] as number), 0x01000193);
  return hash >>> 0;
}
