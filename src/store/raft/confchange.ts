import { assert } from '../../lib/index.ts';
import { type ConfChange, ConfChangeType, type ConfState } from '../../proto/generated/raft.ts';
import { Progress, type ProgressLimits } from './progress.ts';
import { quorumIndex } from './quorum.ts';
import { NONE, type NodeId } from './types.ts';

/**
 * The configuration after adding or removing one member (Raft thesis, section 4.1: the majorities of two configurations
 * that differ in one voter overlap). Returns undefined if this would remove the last voter. A change with ID 0 has no
 * effect: the state machine uses it for changes that it has rejected. A joining member starts with an empty
 * configuration.
 */
export function nextConfState(conf: ConfState, change: ConfChange): ConfState | undefined {
  const id = change.nodeId;
  const without = (ids: readonly NodeId[]) => ids.filter((other) => other !== id);
  const ordered = (ids: readonly NodeId[]) => ids.toSorted((a, b) => (a < b ? -1 : a > b ? 1 : 0));
  let { voters, learners } = conf;
  if (id !== NONE) {
    switch (change.type) {
      case ConfChangeType.ADD_NODE:
        voters = [...without(voters), id];
        learners = without(learners);
        break;
      case ConfChangeType.ADD_LEARNER_NODE:
        voters = without(voters);
        learners = [...without(learners), id];
        break;
      case ConfChangeType.REMOVE_NODE:
        voters = without(voters);
        learners = without(learners);
        break;
      case ConfChangeType.UPDATE_NODE:
        break;
    }
  }
  if (voters.length === 0 && conf.voters.length > 0) return undefined;
  return { voters: ordered(voters), learners: ordered(learners) };
}

/** The current configuration, and what a leader knows about each of its members. */
export class Membership {
  readonly #limits: ProgressLimits;
  readonly #voters = new Set<NodeId>();
  readonly #progress = new Map<NodeId, Progress>();
  /** Removed members that still get the log. They have a progress like learners, but aren't in the configuration. */
  #departing: ReadonlySet<NodeId> = new Set();

  constructor(conf: ConfState, limits: ProgressLimits) {
    this.#limits = limits;
    this.set(conf, 0);
  }

  get voters(): ReadonlySet<NodeId> {
    return this.#voters;
  }

  get confState(): ConfState {
    const conf: ConfState = { voters: [...this.#voters], learners: [] };
    for (const { id, isLearner } of this.#progress.values())
      if (isLearner && !this.isDeparting(id)) conf.learners.push(id);
    return conf;
  }

  /** Voters, learners and departing members, including this member. */
  get progress(): ReadonlyMap<NodeId, Progress> {
    return this.#progress;
  }

  isVoter(id: NodeId): boolean {
    return this.#voters.has(id);
  }

  isDeparting(id: NodeId): boolean {
    return this.#departing.has(id);
  }

  /** Replaces the departing members, none of which may be in the configuration. */
  setDeparting(ids: ReadonlySet<NodeId>, lastIndex: number): void {
    const conf = this.confState;
    this.#departing = ids;
    this.set(conf, lastIndex);
  }

  /** Existing members keep their progress; new ones start after `lastIndex`. */
  set(conf: ConfState, lastIndex: number): void {
    this.#voters.clear();
    for (const id of conf.voters) this.#voters.add(id);
    const learners = new Set([...conf.learners, ...this.#departing]);
    for (const id of this.#progress.keys()) {
      if (!this.#voters.has(id) && !learners.has(id)) this.#progress.delete(id);
    }
    for (const id of [...this.#voters, ...learners]) {
      assert(id !== NONE, 'a configuration contains member 0');
      const isLearner = !this.#voters.has(id);
      const known = this.#progress.get(id);
      if (known !== undefined) {
        known.isLearner = isLearner;
        continue;
      }
      const added = new Progress(id, lastIndex + 1, isLearner, this.#limits);
      // Prevents a quorum check that is due soon from treating a member that was just added as lost.
      added.recentActive = true;
      this.#progress.set(id, added);
    }
  }

  /** Called by a new leader, which knows nothing about the other members' logs. */
  resetProgress(lastIndex: number): void {
    for (const [id, { isLearner }] of this.#progress) {
      this.#progress.set(id, new Progress(id, lastIndex + 1, isLearner, this.#limits));
    }
  }

  /** The highest index that is durable on a majority of the voters. */
  quorumMatch(): number {
    const matches: number[] = [];
    for (const id of this.#voters) matches.push(this.#progress.get(id)?.match ?? 0);
    return quorumIndex(matches);
  }

  /** Whether a majority of the voters has responded since the last check; starts the next period. */
  checkQuorum(self: NodeId): boolean {
    let active = 0;
    for (const progress of this.#progress.values()) {
      if (!progress.isLearner && (progress.recentActive || progress.id === self)) active++;
      progress.recentActive = false;
    }
    return active * 2 > this.#voters.size;
  }
}
