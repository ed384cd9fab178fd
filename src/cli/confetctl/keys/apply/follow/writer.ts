import { messageOf } from '../../../../../lib/index.js';
import { byteText, plural, truncatedList } from '../../../../../lib/text/index.js';
import { quotedIfNeeded } from '../../../../output/value-change.js';
import type { Invocation } from '../../../command.js';
import { revisionsText } from '../../bulk.js';
import type { KeyOwner, Plan } from '../plan.js';
import { signOf } from '../review-output.js';
import { changeOf, checkPlan, countsText, planList, writeWithProgress } from '../steps.js';
import type { List } from './list.js';
import { type FollowLog, Problem } from './log.js';
import type { FollowSettings } from './settings.js';
import type { Waits } from './waits.js';

const MAX_NAMED_KEYS = 5;

interface WriterDeps {
  readonly invocation: Invocation;
  readonly owner: KeyOwner;
  readonly waits: Waits;
  readonly log: FollowLog;
  /** Whether this follower still has the claim, which it may lose during a check. */
  readonly mayWrite: () => boolean;
}

/** Takes lists through the steps of `apply`, one at a time, and logs the results. */
export class ListWriter {
  readonly #settings: FollowSettings;
  readonly #deps: WriterDeps;
  readonly #failure: Problem;
  readonly #warnings: Problem;
  /** The last list that has been sent to the store, or was found there. */
  #accepted: List | undefined;
  /** A write that hasn't been confirmed. The store may have all or some of it nevertheless. */
  #unconfirmed: Plan | undefined;

  constructor(settings: FollowSettings, deps: WriterDeps) {
    this.#settings = settings;
    this.#deps = deps;
    this.#failure = new Problem(deps.log);
    this.#warnings = new Problem(deps.log);
  }

  /** Returns whether the store has the list now. */
  async apply(list: List): Promise<boolean> {
    const isFirst = this.#accepted === undefined;
    const notes: string[] = [];
    try {
      const isChanged = await this.#write(list, notes);
      if (notes.join('') !== '') this.#warnings.report(notes.join(''));
      if ((this.#failure.end() || isFirst) && !isChanged)
        this.#deps.log.info(`nothing to do: ${plural(list.size, 'key')} unchanged`);
      return true;
    } catch (error) {
      this.#failure.report(
        `${notes.join('')}warning: the list isn't applied, and will be tried again: ${messageOf(error)}`,
      );
      await this.#restore(list).catch(() => undefined);
      return false;
    }
  }

  /** Brings back the last good list if its keys have expired while a newer one is refused. */
  async #restore(refused: List): Promise<void> {
    const { invocation, owner } = this.#deps;
    const list = this.#accepted;
    if (owner.lease === 0n || list === undefined || list === refused) return;
    const { changes } = await planList(invocation, this.#settings.flags, list, owner);
    if (changes.every(({ before }) => before === undefined)) await this.#write(list, []);
  }

  /** Returns whether a key has changed. Adds what the checks say to `notes`. */
  async #write(list: List, notes: string[]): Promise<boolean> {
    const { invocation, owner, waits, log, mayWrite } = this.#deps;
    const { flags, strictness } = this.#settings;
    const task = invocation.redirected((text) => notes.push(text));
    const plan = await planList(task, flags, list, owner);
    this.#awaitUnconfirmed(plan);
    if (plan.changes.length === 0) {
      this.#accepted = list;
      return false;
    }
    const transactions = await checkPlan(task, flags, plan, {
      report: (text) => task.print(text),
      strictness,
      brief: true,
    });
    if (!mayWrite()) throw new Error(`another process may follow ${flags.prefix} by now`);
    this.#accepted = list;
    this.#unconfirmed = plan;
    const revisions = await writeWithProgress(task, transactions, plan.changes.length, () => '');
    this.#unconfirmed = undefined;
    log.info(`${revisionsText(revisions)}: ${countsText(plan)} (${keysText(plan)})`);
    waits.start(list, plan, changeOf(plan, revisions));
    return true;
  }

  /** Starts the wait for those keys of a failed write that have changed, according to the next plan. */
  #awaitUnconfirmed(next: Plan): void {
    const [failed, list] = [this.#unconfirmed, this.#accepted];
    this.#unconfirmed = undefined;
    if (failed === undefined || list === undefined || next.revision <= failed.revision) return;
    const pairs = [...next.unchanged, ...next.changes.flatMap(({ before }) => before ?? [])];
    const current = new Map(pairs.map(({ key, modRevision }) => [byteText(key), modRevision]));
    const changes = failed.changes.filter(
      ({ key, before }) => current.get(byteText(key)) !== before?.modRevision,
    );
    if (changes.length === 0) return;
    const stored = { ...failed, changes };
    this.#deps.waits.start(list, stored, changeOf(stored, [failed.revision + 1, next.revision]));
  }
}

/** Values are left out, because they may be secret. */
function keysText({ changes }: Plan): string {
  const names = changes
    .slice(0, MAX_NAMED_KEYS)
    .map((change) => `${signOf(change)} ${quotedIfNeeded(change.key)}`);
  return truncatedList(names, MAX_NAMED_KEYS, changes.length);
}
