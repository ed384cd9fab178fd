/**
 * The interface between a host's renderer and the rollouts of the fleet. Hosts render different bytes, so content is
 * identified by what it is rendered from: a revision of the keys, and digests of templates and definitions.
 */
import type { RolloutStop, Undo } from '../../model/index.ts';

/** One service of this host that takes part in a rollout. */
export interface RolloutMember {
  /** The name of the rollout. All hosts that use the same name share its slots. */
  readonly rollout: string;
  /** Distinguishes the services of one host. */
  readonly service: string;
}

export interface Digests {
  /** One for each template of the service. */
  readonly templates: readonly string[];
  /** One for the settings of each resource that affect its file: its keys, mode and owner. Hosts may differ in these. */
  readonly definitions: readonly string[];
}

/** What a service's files were rendered from. */
export interface Content extends Digests {
  readonly revision: number;
}

/** A host's request for a rollout slot: the permission to change the files of a service now. */
export interface SlotRequest extends RolloutMember, Digests {
  /** Revision of the newest change that affects the files; 0 if it isn't known. */
  readonly revision: number;
  /** The revision of the keys that the files were rendered from. */
  readonly observedRevision: number;
  /** This host has received all changes since this revision. It doesn't know which keys were deleted before. */
  readonly watchedSince: number;
  /** The keys that the files may depend on. */
  readonly subtrees: readonly string[];
  /** Number of the store's keys in the subtrees. */
  readonly keyCount: number;
  /** Whether a key is known to have changed since the files in place were rendered. */
  readonly hasKeyChange: boolean;
  /** The digests of the current templates and definitions that the files in place weren't rendered from. */
  readonly edits: readonly string[];
  /** What the files in place were rendered from; undefined if confetd hasn't rendered them from this store, or if the service has crashed. */
  readonly previous: Content | undefined;
  /**
   * The run can't show that the service stays healthy, because it is a one-shot or has `--sync-only`. It is treated like a
   * new host that isn't in use, writes no key, and sends no report.
   */
  readonly isReadOnly: boolean;
  /** confetd has applied no file of the service yet. */
  readonly isNew: boolean;
  /** False for a new host whose service is stopped or has no files, and so can't be harmed. */
  readonly isInUse: boolean;
  /** False if the service is stopped, so that it shows nothing about the change. */
  readonly canTest: boolean;
  /** How much later than this host another one may ask for the same change, because of its splay and rate limit. */
  readonly spreadMs: number;
  /** Number of hosts that may hold a slot at the same time. */
  readonly parallel: number;
  /** Maximum time for which the slot is held, including the time for which the service must stay healthy. */
  readonly limitMs: number;
}

interface Denial {
  /** The host must ask again after this time, or it loses its place. */
  readonly retryMs: number;
  /** Only for a new host that has the last good templates: the revision that it may render meanwhile, without a slot. */
  readonly goodRevision?: number | undefined;
}

export type SlotDecision =
  | { readonly status: 'granted' }
  /** A slot will become available. `reason` says in words what the host waits for. */
  | ({ readonly status: 'pending'; readonly reason: string } & Denial)
  /** No slot is granted until an operator intervenes, or the host where the change has failed recovers. */
  | ({ readonly status: 'blocked'; readonly reason: RolloutStop } & Denial);

/** What has become of the change that a slot was granted for. `untested`: it was written for a stopped service. */
export type SlotOutcome =
  | { readonly type: 'passed' | 'untested' | 'unchanged' }
  /** `isInPlace`: the files weren't rolled back, because they are only unverified, or not in effect. */
  | {
      readonly type: 'failed';
      readonly reason: string;
      readonly dests: readonly string[];
      readonly isInPlace: boolean;
      /** The host has `--ephemeral`, and its service was stopped cleanly, which may have nothing to do with the change. */
      readonly mayBeLeaving?: boolean;
      /** Ways to undo the keys that have failed, the smallest first. */
      readonly undos?: readonly Undo[];
    };

/** The state of a service's files after a reconcile. */
export interface RolloutReport extends RolloutMember, Digests {
  /** Set if the reconcile had a slot, which this releases. It may have been granted before confetd was restarted. */
  readonly outcome: SlotOutcome | undefined;
  /** Whether a file still needs a slot. If not, the host leaves the queue. */
  readonly isWaiting: boolean;
  /** All files but those that are `behind` match the keys of this revision. */
  readonly revision: number;
  readonly behind: readonly string[];
}

/** Acquires and releases this host's slots in the rollouts of the fleet. */
export interface RolloutSlots {
  /** Never rejects: if the store doesn't respond, the decision is `pending`. */
  acquire(request: SlotRequest): Promise<SlotDecision>;
  /** Resolves when the store has what follows from the report, such as a halt or its end. Never rejects. */
  report(report: RolloutReport): Promise<void>;
  /** Sets the listener that is called when another request in a rollout may get a different decision. */
  onAvailable(listener: (rollout: string) => void): void;
}
