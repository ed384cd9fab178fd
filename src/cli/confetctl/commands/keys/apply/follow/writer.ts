import type { ChangeMessage } from '../../../../../../client/index.ts';
import { messageOf } from '../../../../../../lib/index.ts';
import { byteText, plural, truncatedList } from '../../../../../../lib/text/index.ts';
import type { Compare } from '../../../../../../proto/generated/etcd_rpc.ts';
import { quotedIfNeeded } from '../../../../../output/value-change.ts';
import { signOf } from '../../../../change/review-output.ts';
import type { Invocation } from '../../../../invocation/command.ts';
import { revisionsText } from '../../../../keys/bulk.ts';
import {
  isForeign,
  type KeyOwner,
  type Plan,
  type PlannedKeyChange,
  planChanges,
} from '../../../../keys/plan.ts';
import { toTransactions, type WriteDeps, write } from '../../../../keys/write.ts';
import { changeOf } from '../../../../wait/change.ts';
import type { ApplyFlags } from '../flags.ts';
import { countsText, limitsOf, notAtomicWarning, planList } from '../steps.ts';
import type { List } from './list.ts';
import { type FollowLog, RecurringProblem } from './log.ts';
import type { Waits } from './waits.ts';

const MAX_NAMED_KEYS = 5;

interface WriterDeps {
  readonly invocation: Invocation;
  readonly owner: KeyOwner;
  readonly message: ChangeMessage | undefined;
  readonly waits: Pick<Waits, 'start'>;
  readonly log: FollowLog;
  readonly sourceWorks: () => boolean;
}

/**
 * Stores lists, one at a time, and logs the results. A list isn't checked first: refusing it would keep servers that are
 * gone in the files of all hosts.
 */
export class ListWriter {
  readonly #flags: ApplyFlags;
  readonly #deps: WriterDeps;
  readonly #failure: RecurringProblem;
  readonly #warnings: RecurringProblem;
  #isFirst = true;
  /** The list that the store is taken to have. Only the keys in which the next list differs are read. */
  #stored: List | undefined;
  /** A write that hasn't been confirmed. The store may have all or some of it nevertheless. */
  #unconfirmed: { readonly list: List; readonly plan: Plan } | undefined;

  constructor(flags: ApplyFlags, deps: WriterDeps) {
    this.#flags = flags;
    this.#deps = deps;
    this.#failure = new RecurringProblem(deps.log);
    this.#warnings = new RecurringProblem(deps.log);
  }

  compareAllNextTime(): void {
    this.#stored = undefined;
  }

  /** Returns whether the store has the list now. Each transaction has the condition `guard`. */
  async apply(list: List, guard: Compare): Promise<boolean> {
    const { log, sourceWorks } = this.#deps;
    try {
      const plan = this.#withoutForeignKeys(await this.#plan(list));
      if (plan.changes.length > 0) await this.#write(list, plan, guard);
      if ((this.#failure.end() || this.#isFirst) && plan.changes.length === 0)
        log.info(`nothing to do: ${plural(list.size, 'key')} unchanged`);
      this.#isFirst = false;
      this.#stored = list;
      return true;
    } catch (error) {
      this.compareAllNextTime();
      if (sourceWorks())
        this.#failure.report(`warning: the list isn't applied, and will be tried again: ${messageOf(error)}`);
      return false;
    }
  }

  async #plan(list: List): Promise<Plan> {
    const { invocation, owner } = this.#deps;
    const stored = this.#stored;
    if (stored === undefined) {
      const plan = await planList(invocation, this.#flags, list, owner);
      this.#awaitUnconfirmed(plan);
      return plan;
    }
    const changed = new Map<string, string>();
    for (const [key, value] of list) if (stored.get(key) !== value) changed.set(key, value);
    const removed = this.#flags.prune ? [...stored.keys()].filter((key) => !list.has(key)) : [];
    const limits = limitsOf(invocation, this.#flags);
    return await planChanges(await invocation.client(), changed, [], limits, owner, removed);
  }

  #withoutForeignKeys(plan: Plan): Plan {
    const { owner } = this.#deps;
    const foreign = plan.changes.filter((change) => isForeign(change, owner));
    if (foreign.length === 0) return plan;
    this.#warnings.report(
      `warning: skipped keys that another program has leased (${keysText(foreign)}): give that program other keys`,
    );
    return { ...plan, changes: plan.changes.filter((change) => !isForeign(change, owner)) };
  }

  async #write(list: List, plan: Plan, guard: Compare): Promise<void> {
    const { invocation, waits, log, sourceWorks } = this.#deps;
    // The other keys need no conditions: the next comparison of all keys undoes what has happened to them.
    const changesOnly = { ...plan, unchanged: [], pruned: [] };
    const limits = limitsOf(invocation, this.#flags);
    const transactions = toTransactions(changesOnly, limits, this.#flags.batches, [guard]);
    if (transactions.writes.length > 1) this.#warnings.report(notAtomicWarning(transactions));
    const store = (await invocation.client()).withMessage(this.#deps.message);
    const client: WriteDeps['client'] = {
      async txn(request) {
        if (!sourceWorks()) throw new Error('the source has failed meanwhile');
        const response = await store.txn(request);
        if (!response.succeeded)
          throw new Error('keys were changed meanwhile, or this list sync has lost its claim');
        return response;
      },
    };
    this.#unconfirmed = { list, plan };
    const revisions = await write({ client, onWritten: () => undefined, undo: () => '' }, transactions);
    this.#unconfirmed = undefined;
    const unchanged = list.size - plan.changes.filter(({ value }) => value !== undefined).length;
    log.info(`${revisionsText(revisions)}: ${countsText(plan, unchanged)} (${keysText(plan.changes)})`);
    waits.start(list, plan, changeOf(plan.changes, revisions));
  }

  /** Starts the wait for those keys of a failed write that have changed, according to the next plan. */
  #awaitUnconfirmed(next: Plan): void {
    if (this.#unconfirmed === undefined) return;
    const { list, plan: failed } = this.#unconfirmed;
    this.#unconfirmed = undefined;
    if (next.revision <= failed.revision) return;
    const pairs = [...next.unchanged, ...next.changes.flatMap(({ before }) => before ?? [])];
    const current = new Map(pairs.map(({ key, modRevision }) => [byteText(key), modRevision]));
    const changes = failed.changes.filter(
      ({ key, before }) => current.get(byteText(key)) !== before?.modRevision,
    );
    if (changes.length === 0) return;
    const stored = { ...failed, changes };
    this.#deps.waits.start(list, stored, changeOf(changes, [failed.revision + 1, next.revision]));
  }
}

/** Values are left out, because they may be secret. */
function keysText(changes: readonly PlannedKeyChange[]): string {
  const names = changes
    .slice(0, MAX_NAMED_KEYS)
    .map((change) => `${signOf(change)} ${quotedIfNeeded(change.key)}`);
  return truncatedList(names, MAX_NAMED_KEYS, changes.length);
}
