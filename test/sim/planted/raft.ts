import { HandshakeResult } from '../../../src/proto/generated/peer.ts';
import { type Entry, MessageType, type Snapshot } from '../../../src/proto/generated/raft.ts';
import { Membership } from '../../../src/store/raft/confchange.ts';
import { majority } from '../../../src/store/raft/quorum.ts';
import { RawNode } from '../../../src/store/raft/rawnode.ts';
import { ReadRounds } from '../../../src/store/raft/readonly.ts';
import type { ReadState } from '../../../src/store/raft/types.ts';
import { Unstable } from '../../../src/store/raft/unstable.ts';
import type { PeerHandler } from '../../../src/store/transport/types.ts';
import { wrap } from '../wrap.ts';
import type { PlantedBug } from './planted-bug.ts';

/** A learner's acknowledgements count as if it were a voter. */
export const countLearner: PlantedBug = {
  name: 'count a learner',
  profile: 'learners',
  seeds: 60,
  plant: () =>
    wrap(
      Membership.prototype,
      'quorumMatch',
      () =>
        function (this: Membership) {
          const matches = [...this.progress.values()].map(({ match }) => match);
          return matches.toSorted((a, b) => b - a)[majority(this.voters.size) - 1] ?? 0;
        },
    ),
};

/** A leader serves reads immediately, without confirming that it still leads. */
export const readWithoutRound: PlantedBug = {
  name: 'read without the heartbeat round',
  profile: 'stale',
  from: 7,
  seeds: 20,
  plant: () => {
    const pendingReads = new WeakMap<RawNode, ReadState[]>();
    const undo = [
      wrap(
        RawNode.prototype,
        'readIndex',
        (readIndex) =>
          function (this: RawNode, context) {
            const { role, commit } = this.status;
            if (role !== 'leader') return readIndex.call(this, context);
            pendingReads.set(this, [...(pendingReads.get(this) ?? []), { context, index: commit }]);
            return true;
          },
      ),
      wrap(
        RawNode.prototype,
        'hasReady',
        (hasReady) =>
          function (this: RawNode) {
            return hasReady.call(this) || (pendingReads.get(this)?.length ?? 0) > 0;
          },
      ),
      wrap(
        RawNode.prototype,
        'ready',
        (ready) =>
          function (this: RawNode) {
            const result = ready.call(this);
            const readStates = [...result.readStates, ...(pendingReads.get(this) ?? [])];
            pendingReads.delete(this);
            return { ...result, readStates };
          },
      ),
    ];
    return () => {
      for (const restore of undo) restore();
    };
  },
};

const FIXED_CONTEXT = Buffer.from('read');

/** All read rounds of a leader have the same context, so a response to one counts for the next. */
export const reuseReadContext: PlantedBug = {
  name: 'reuse a read context',
  profile: 'stale',
  from: 37,
  seeds: 150,
  plant: () => {
    const descriptor = Object.getOwnPropertyDescriptor(ReadRounds.prototype, 'context');
    const contextOf = (rounds: ReadRounds) => descriptor?.get?.call(rounds) as Buffer;
    Object.defineProperty(ReadRounds.prototype, 'context', {
      configurable: true,
      get: function (this: ReadRounds) {
        return contextOf(this).length === 0 ? contextOf(this) : FIXED_CONTEXT;
      },
    });
    const undo = wrap(
      ReadRounds.prototype,
      'acknowledge',
      (acknowledge) =>
        function (this: ReadRounds, from, context, voters) {
          return acknowledge.call(
            this,
            from,
            context.equals(FIXED_CONTEXT) ? contextOf(this) : context,
            voters,
          );
        },
    );
    return () => {
      undo();
      if (descriptor !== undefined) Object.defineProperty(ReadRounds.prototype, 'context', descriptor);
    };
  },
};

/** A member that installs a snapshot keeps its previous configuration. */
export const snapshotWithoutConfiguration: PlantedBug = {
  name: 'apply a snapshot without its configuration',
  profile: 'membership',
  seeds: 20,
  plant: () =>
    wrap(
      RawNode.prototype,
      'step',
      (step) =>
        function (this: RawNode, message) {
          const { type, snapshot } = message;
          if (type === MessageType.SNAP && snapshot?.metadata !== undefined) {
            const { confState } = this.status;
            step.call(this, {
              ...message,
              snapshot: { ...snapshot, metadata: { ...snapshot.metadata, confState } },
            });
          } else {
            step.call(this, message);
          }
        },
    ),
};

/** Members don't remember each other's data directories, so one that lost its disk is admitted again. */
export const letWipedMemberVote: PlantedBug = {
  name: 'let a wiped member vote',
  profile: 'membership',
  seeds: 40,
  wrapPorts: (ports) => ({
    ...ports,
    network: {
      call: (url, request, timeoutMs) => ports.network.call(url, request, timeoutMs),
      transport: ports.network.transport,
      connect: (host) => ports.network.connect(admitEveryone(host)),
    },
  }),
};

function admitEveryone(host: PeerHandler): PeerHandler {
  return {
    get hello() {
      return host.hello;
    },
    memberName: (id) => host.memberName(id),
    admit: () => Promise.resolve(HandshakeResult.ADMITTED),
    onCalled: (caller) => host.onCalled(caller),
    onRejected: (by, handshake) => host.onRejected(by, handshake),
    receive: (messages) => host.receive(messages),
    unreachable: (id) => host.unreachable(id),
    snapshotSent: (to, succeeded) => host.snapshotSent(to, succeeded),
    openSnapshot: () => host.openSnapshot(),
    receiveSnapshot: (message, chunks) => host.receiveSnapshot(message, chunks),
    handleCall: async (request) => {
      const response = await host.handleCall(request);
      if (response.kind?.$case !== 'description') return response;
      return { ...response, kind: { ...response.kind, value: { ...response.kind.value, instance: 0n } } };
    },
  };
}

/** An unstable log that remembers how many entries are being written, but not which. */
class NaiveUnstable {
  offset: number;
  entries: Entry[] = [];
  writing = 0;
  snapshot: Snapshot | undefined;
  snapshotWriting = false;

  constructor(offset: number) {
    this.offset = offset;
  }

  truncate(index: number): void {
    if (index <= this.offset) {
      this.offset = index;
      this.entries = [];
    } else {
      this.entries.length = index - this.offset;
    }
  }

  take(): { snapshot: Snapshot | undefined; entries: readonly Entry[] } {
    const entries = this.entries.slice(this.writing);
    this.writing = this.entries.length;
    this.snapshotWriting = this.snapshot !== undefined;
    return { snapshot: this.snapshot, entries };
  }

  /** Whatever has replaced the written entries meanwhile counts as durable. */
  written(): void {
    if (this.snapshotWriting) this.snapshot = undefined;
    this.snapshotWriting = false;
    const count = Math.min(this.writing, this.entries.length);
    this.offset += count;
    this.entries = this.entries.slice(count);
    this.writing = 0;
  }

  restore(snapshot: Snapshot, index: number): void {
    this.offset = index + 1;
    this.entries = [];
    this.writing = 0;
    this.snapshot = snapshot;
    this.snapshotWriting = false;
  }
}

/** A completed write marks as durable whichever entries are at its indexes by then (the ABA problem). */
export const acceptStaleAcknowledgement: PlantedBug = {
  name: 'accept a stale acknowledgement after truncation',
  profile: 'overwrites',
  seeds: 60,
  plant: () => {
    const replacements = new WeakMap<Unstable, NaiveUnstable>();
    const descriptors = Object.getOwnPropertyDescriptors(Unstable.prototype);
    const offsetOf = descriptors.offset.get;
    const stateOf = (unstable: Unstable): NaiveUnstable => {
      let found = replacements.get(unstable);
      if (found === undefined) {
        // This is the first call, so the unstable log is unchanged.
        found = new NaiveUnstable(offsetOf?.call(unstable) as number);
        replacements.set(unstable, found);
      }
      return found;
    };
    Object.defineProperties(Unstable.prototype, {
      offset: {
        configurable: true,
        get: function (this: Unstable) {
          return stateOf(this).offset;
        },
      },
      lastIndex: {
        configurable: true,
        get: function (this: Unstable) {
          return stateOf(this).offset + stateOf(this).entries.length - 1;
        },
      },
      snapshot: {
        configurable: true,
        get: function (this: Unstable) {
          return stateOf(this).snapshot;
        },
      },
      hasWaiting: {
        configurable: true,
        get: function (this: Unstable) {
          const { entries, writing, snapshot, snapshotWriting } = stateOf(this);
          return entries.length > writing || (snapshot !== undefined && !snapshotWriting);
        },
      },
      at: method((unstable, index: number) => stateOf(unstable).entries[index - stateOf(unstable).offset]),
      collect: method((unstable, low: number, high: number, into: Entry[]) => {
        for (let index = low; index < high; index++) into.push(unstable.at(index) as Entry);
      }),
      push: method((unstable, entry: Entry) => void stateOf(unstable).entries.push(entry)),
      truncate: method((unstable, index: number) => stateOf(unstable).truncate(index)),
      restore: method((unstable, snapshot: Snapshot, index: number) =>
        stateOf(unstable).restore(snapshot, index),
      ),
      take: method((unstable) => stateOf(unstable).take()),
      written: method((unstable) => stateOf(unstable).written()),
    });
    return () => {
      Object.defineProperties(Unstable.prototype, descriptors);
    };
  },
};

function method<A extends unknown[], R>(run: (unstable: Unstable, ...args: A) => R): PropertyDescriptor {
  return {
    configurable: true,
    writable: true,
    value: function (this: Unstable, ...args: A): R {
      return run(this, ...args);
    },
  };
}
