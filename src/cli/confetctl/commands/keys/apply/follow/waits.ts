import { MAX_DRAIN_ADDRESSES } from '../../../../../../fleet/index.ts';
import { messageOf } from '../../../../../../lib/index.ts';
import { addressesInValue } from '../../../../../../lib/text/index.ts';
import { abbreviateList } from '../../../../../progress.ts';
import { prepareWait } from '../../../../change/submit.ts';
import { compareAddresses } from '../../../../drain/addresses.ts';
import type { Invocation } from '../../../../invocation/command.ts';
import type { Plan } from '../../../../keys/plan.ts';
import type { RequestedChange } from '../../../../wait/change.ts';
import type { List } from './list.ts';
import type { FollowLog } from './log.ts';
import type { FollowSettings } from './settings.ts';

const MAX_RUNNING = 32;

/** Runs the waits and drains of a list sync in the background, and logs their results. */
export class Waits {
  readonly #invocation: Invocation;
  readonly #settings: FollowSettings;
  readonly #log: FollowLog;
  readonly #running = new Map<RequestedChange, Promise<void>>();
  /** With --drain, the addresses in the list that was written last. */
  #listed: ReadonlySet<string> = new Set();
  /** The addresses by the values of that list, so that only new values are parsed. */
  #parsed: ReadonlyMap<string, readonly string[]> = new Map();

  constructor(invocation: Invocation, settings: FollowSettings, log: FollowLog) {
    this.#invocation = invocation;
    this.#settings = settings;
    this.#log = log;
  }

  /** Starts to wait for a list that has just been written. */
  start(list: List, plan: Plan, change: RequestedChange): void {
    const { wait, drain } = this.#settings.flags;
    if (!wait && drain === '') return;
    const gone = drain === '' ? [] : this.#removedAddresses(list, plan, change);
    if (this.#running.size >= MAX_RUNNING) {
      const undrained = gone.length === 0 ? '' : `; ${abbreviateList(gone)} may still be in use`;
      this.#warn(
        change,
        `warning: not waited for, because ${MAX_RUNNING} earlier changes still are${undrained}`,
      );
      return;
    }
    const excess = gone.splice(MAX_DRAIN_ADDRESSES);
    if (excess.length > 0)
      this.#warn(
        change,
        `warning: not drained, because a drain has at most ${MAX_DRAIN_ADDRESSES} addresses: ${abbreviateList(excess)}`,
      );
    this.#running.set(
      change,
      this.#wait(change, gone).finally(() => this.#running.delete(change)),
    );
  }

  async finish(): Promise<void> {
    await Promise.all(this.#running.values());
  }

  abandon(): void {
    for (const change of this.#running.keys())
      this.#warn(change, 'warning: stopped before all hosts had answered');
  }

  #removedAddresses(list: List, { changes }: Plan, change: RequestedChange): string[] {
    const previous = changes.flatMap(({ before }) => before ?? []);
    const parsed = new Map<string, readonly string[]>();
    const { listed, gone, kept } = compareAddresses(previous, list, (value) => {
      const addresses = this.#parsed.get(value) ?? addressesInValue(value);
      parsed.set(value, addresses);
      return addresses;
    });
    this.#parsed = parsed;
    this.#listed = listed;
    if (gone.length + kept.length === 0 && change.deleted?.length)
      this.#warn(change, "warning: drained nothing: the deleted values aren't TCP addresses");
    return gone;
  }

  async #wait(change: RequestedChange, addresses: readonly string[]): Promise<void> {
    const { flags, origins } = this.#settings;
    const task = this.#invocation.redirected((text) => this.#warn(change, text));
    const waitFlags = { ...flags, check: false, wait: true, drain: addresses.join() };
    try {
      const wait = await prepareWait(task, waitFlags, origins, async () => []);
      await wait(async (text) => this.#log.info(labeled(change, text.toString())), {
        ...change,
        strict: flags.strict,
        skipsHooks: flags.drain !== '',
      });
      const drained = addresses.filter((address) => !this.#listed.has(address));
      if (drained.length > 0) this.#log.info(labeled(change, `drained ${abbreviateList(drained)}`));
    } catch (error) {
      const areAllBack = addresses.length > 0 && addresses.every((address) => this.#listed.has(address));
      if (!areAllBack) this.#warn(change, `warning: stored, but ${messageOf(error)}`);
    } finally {
      task.close();
    }
    const back = addresses.filter((address) => this.#listed.has(address));
    if (back.length > 0)
      this.#warn(change, `back in the list, and therefore in use: ${abbreviateList(back)}`);
  }

  #warn(change: RequestedChange, text: string): void {
    this.#log.warn(labeled(change, text));
  }
}

/** The lines of several waits may alternate, so each names its change. */
function labeled({ revision }: RequestedChange, text: string): string {
  return text.replace(/^(?=.)/gm, `revision ${revision}: `);
}
