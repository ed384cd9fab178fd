import { describe, expect, test } from 'vitest';
import type { Entry, HardState, SnapshotMetadata } from '../../../../src/proto/generated/raft.ts';
import { Prng } from '../../../../src/store/raft/prng.ts';
import type { WalContents } from '../../../../src/store/wal/types.ts';
import type { Wal } from '../../../../src/store/wal/wal.ts';
import type { SimDisk } from '../../../sim/disk.ts';
import { repeats } from '../../../support/nightly.ts';
import { createLog, entries, machine, openLog, state } from './harness.ts';

/** Possible contents of a log: the entries after a base (0, or an installed snapshot's index), and the hard state. */
interface LogState {
  readonly base: number;
  readonly log: readonly Entry[];
  readonly hardState: HardState | undefined;
}

type Action =
  | { readonly kind: 'append'; readonly entries: readonly Entry[]; readonly hardState: HardState | undefined }
  | { readonly kind: 'snapshot'; readonly snapshot: SnapshotMetadata; readonly hardState: HardState }
  | { readonly kind: 'release'; readonly index: number };

/** A workload that covers segment rotation, overwritten entries, commit-only writes, releases and a snapshot. */
function script(): Action[] {
  const actions: Action[] = [];
  const append = (list: readonly Entry[], hardState?: HardState) =>
    actions.push({ kind: 'append', entries: list, hardState });
  let index = 0;
  const some = (count: number, term: number, bytes: number, hardState?: HardState) => {
    append(entries(index + 1, index + count, term, bytes), hardState);
    index += count;
  };
  append([], state(1, 0));
  for (let round = 0; round < 6; round++) {
    some(3, 1, 60, state(1, index));
    append([], state(1, index));
    some(1, 1, 900);
    append([], state(1, index));
  }
  actions.push({ kind: 'release', index: index - 8 });
  index -= 3;
  some(5, 2, 300, state(2, index, 2n));
  // Commit-only writes just before a rotation: the next segment must not be durable without them.
  for (let commit = index - 5; commit <= index; commit++) append([], state(2, commit, 2n));
  some(1, 2, 3900);
  append([], state(2, index, 2n));
  some(2, 2, 3000);
  actions.push({ kind: 'release', index: index - 1 });
  index += 50;
  actions.push({
    kind: 'snapshot',
    snapshot: { index, term: 3, confState: { voters: [1n, 2n, 3n], learners: [] } },
    hardState: state(3, index, 3n),
  });
  for (let round = 0; round < 4; round++) some(4, 3, 500, state(3, index, 3n));
  actions.push({ kind: 'release', index: index - 2 });
  some(2, 3, 40);
  return actions;
}

/** The log's contents after each frame of an action has reached the disk. */
function intermediateStates(initial: LogState, action: Action): LogState[] {
  const found: LogState[] = [];
  let now = initial;
  const hardState = (next: HardState | undefined) => {
    if (next === undefined) return;
    now = { ...now, hardState: next };
    found.push(now);
  };
  if (action.kind === 'append') {
    for (const entry of action.entries) {
      now = { ...now, log: [...now.log.filter(({ index }) => index < entry.index), entry] };
      found.push(now);
    }
    hardState(action.hardState);
  } else if (action.kind === 'snapshot') {
    now = { ...now, base: action.snapshot.index, log: [] };
    found.push(now);
    hardState(action.hardState);
  }
  return found;
}

/** Runs the workload and tracks what the log may contain if the machine crashes now. */
class Oracle {
  /** The last element includes the latest action; once that is durable, it is the only one. */
  possible: LogState[] = [{ base: 0, log: [], hardState: undefined }];
  /** The index that the state has durably applied, from which a restart continues. */
  applied = 0;
  created = false;

  async run(disk: SimDisk, actions: readonly Action[]): Promise<void> {
    const wal = await createLog(disk);
    this.created = true;
    for (const action of actions) await this.act(wal, action);
    await wal.close();
  }

  async act(wal: Wal, action: Action): Promise<void> {
    const before = this.possible.at(-1) as LogState;
    this.possible.push(...intermediateStates(before, action));
    if (action.kind === 'append') {
      await wal.append(action.entries, action.hardState);
    } else if (action.kind === 'snapshot') {
      await wal.saveSnapshot(action.snapshot, action.hardState);
    } else {
      this.applied = Math.max(this.applied, action.index);
      await wal.release(action.index);
      return;
    }
    this.possible = this.possible.slice(-1);
  }

  /** Fails unless the contents are among the possible ones, and narrows those to the match. */
  check(contents: WalContents): void {
    const match = this.possible.find(
      ({ base, log, hardState }) =>
        sameEntries(
          contents.entries,
          base > this.applied ? log : log.filter(({ index }) => index > this.applied),
        ) &&
        sameState(contents.hardState, hardState) &&
        (base <= this.applied || contents.snapshot?.index === base),
    );
    if (match === undefined) {
      expect({
        hardState: contents.hardState,
        snapshot: contents.snapshot?.index,
        entries: contents.entries.map(({ index, term }) => `${term}/${index}`),
      }).toEqual(
        this.possible.map(({ base, log, hardState }) => ({
          hardState,
          base,
          entries: log.map(({ index, term }) => `${term}/${index}`),
        })),
      );
      throw new Error('the log contains something other than what was written');
    }
    this.possible = [match];
  }
}

function sameEntries(a: readonly Entry[], b: readonly Entry[]): boolean {
  return (
    a.length === b.length &&
    a.every(({ type, term, index, data }, at) => {
      const other = b[at] as Entry;
      return type === other.type && term === other.term && index === other.index && data.equals(other.data);
    })
  );
}

function sameState(a: HardState | undefined, b: HardState | undefined): boolean {
  return a?.term === b?.term && a?.vote === b?.vote && a?.commit === b?.commit;
}

/**
 * Crashes the workload at a step, crashes the recovery too, then reopens the log. Returns false if the workload ended
 * first.
 */
async function crashAndRecover(seed: number, step: number, kind: 'power' | 'process'): Promise<boolean> {
  const prng = new Prng(seed * 1_000_003 + step);
  const end = (disk: SimDisk) => (kind === 'power' ? disk.losePower() : disk.crashProcess());
  let disk = await machine(prng.uint32());
  const oracle = new Oracle();
  const crash = disk.crashAtStep(disk.steps + step).then(() => true);
  const crashed = await Promise.race([crash, oracle.run(disk, script()).then(() => false)]);
  if (!crashed) return false;
  disk = end(disk);
  // The recovery crashes as well, at one of its first steps.
  const again = disk.crashAtStep(disk.steps + 1 + prng.below(4)).then(() => undefined);
  await Promise.race([again, openLog(disk, oracle.applied).catch(() => undefined)]);
  disk = end(disk);

  const opened = await openLog(disk, oracle.applied).catch((error: unknown) => {
    // A log whose creation was interrupted doesn't exist, and can be created again.
    if (!oracle.created && !(error instanceof Error && error.message.includes('bad record')))
      return undefined;
    throw error;
  });
  if (opened === undefined) {
    await (await createLog(disk)).close();
    return true;
  }
  oracle.check(opened.contents);
  // What recovery has returned must be durable: optionally append more, then lose power.
  const { wal } = opened;
  const next = wal.lastIndex + 1;
  const more = prng.below(2) * 12;
  for (let at = 0; at < more; at++) {
    await oracle.act(wal, {
      kind: 'append',
      entries: entries(next + at, next + at, 9, 600),
      hardState: state(9, next, 1n),
    });
  }
  disk = disk.losePower();
  oracle.check((await openLog(disk, oracle.applied)).contents);
  return true;
}

for (const kind of ['power', 'process'] as const) {
  describe(`a log after the ${kind} was lost`, () => {
    test('at any disk operation contains everything that was acknowledged, in order, and nothing that was never written', async () => {
      const rounds = repeats(kind === 'power' ? 4 : 2);
      for (let seed = 1; seed <= rounds; seed++) {
        let step = 1;
        while (await crashAndRecover(seed, step, kind)) step++;
        expect(step).toBeGreaterThan(150);
      }
    });
  });
}
