import type { ServiceChange, ServiceResult } from '../../../src/render/service/types.js';
import type { VirtualClock } from '../clock.js';
import type { Findings } from '../findings.js';
import type { Model } from './model.js';

/** A change of a host's service, from the reload until the service has been healthy for a while, or is restored. */
interface Change {
  readonly content: string;
  /** End of the slot. If the host is still changing then, it is down or hangs, and the others needn't wait any longer. */
  readonly untilMs: number;
  isOver: boolean;
}

interface Host {
  /** The file with which confetd was started: the change to it began earlier, or the whole host has started with it. */
  found: string | undefined;
  /** When its last slot began, and when the lease ends. */
  grantedMs: number;
  untilMs: number;
  change: Change | undefined;
  /**
   * What its service has refused, when, and how many others began later. A host that was disturbed since then, or whose
   * slot was over, may not have told the others.
   */
  refused: { readonly content: string; readonly atMs: number; later: number } | undefined;
}

/**
 * Hosts change one after another, all to the same keys, and none after one of them has failed. Their files say at which
 * revision the keys are from. Knows nothing about how the hosts agree on that.
 */
export class RolloutCheck {
  readonly #clock: VirtualClock;
  readonly #findings: Findings;
  readonly #model: Model;
  readonly #directory: string;
  readonly #parallel: number;
  readonly #hosts = new Map<string, Host>();
  /** The revisions that changed the keys, and up to which revision the history was searched. */
  readonly #changes: number[] = [];
  #searched = 0;
  /** The newest change that a host has begun with. */
  #newest = 0;
  /** Number of changes, for the summary. */
  changes = 0;

  constructor(
    ports: { readonly clock: VirtualClock; readonly findings: Findings; readonly model: Model },
    { directory, parallel }: { readonly directory: string; readonly parallel: number },
  ) {
    this.#clock = ports.clock;
    this.#findings = ports.findings;
    this.#model = ports.model;
    this.#directory = directory;
    this.#parallel = parallel;
  }

  /** Confetd starts on a host. */
  started(name: string, found: string | undefined): void {
    const host = this.#host(name);
    host.found = found;
    // With the power, the host has lost the new file, and its service starts with the previous one.
    if (host.change !== undefined && host.change.content !== found) host.change.isOver = true;
    this.disturbed(name);
  }

  /** The host was stopped, paused or cut off, so it may not have told the others that it has failed. */
  disturbed(name: string): void {
    this.#host(name).refused = undefined;
  }

  granted(name: string, untilMs: number): void {
    const host = this.#host(name);
    host.grantedMs = this.#clock.monotonicMs();
    host.untilMs = untilMs;
  }

  /** The host's service is told to take new content. */
  began(name: string, content: string): void {
    const host = this.#host(name);
    const isNew = host.found !== undefined && host.found !== content;
    if (isNew) this.#judge(name, host, content);
    if (isNew) this.changes++;
    // From now on, the same content can be a new change.
    host.found = '';
    host.change = { content, untilMs: isNew ? host.untilMs : 0, isOver: false };
  }

  /** The service has taken the file in place, or not. */
  ended(name: string, purpose: ServiceChange['purpose'], status: ServiceResult['status']): void {
    const host = this.#host(name);
    const { change } = host;
    if (status === 'rejected' && purpose === 'change') {
      const atMs = this.#clock.monotonicMs();
      if (change !== undefined && atMs < host.untilMs)
        host.refused = { content: change.content, atMs, later: 0 };
      return;
    }
    if (change !== undefined) change.isOver = true;
  }

  #judge(name: string, { grantedMs }: Host, content: string): void {
    const now = this.#clock.monotonicMs();
    const wanted = `${this.valuesAt(revisionOf(content))} ${revisionOf(content)}`;
    if (content !== wanted)
      this.#findings.add(
        'a file has the keys of one revision',
        `${name} has ${content} instead of ${wanted}`,
      );
    const others = [...this.#hosts].filter(([other]) => other !== name);
    const changing = others.filter(([, { change }]) => change && !change.isOver && now < change.untilMs);
    const tell = (hosts: typeof others) =>
      hosts.map(([other, { change }]) => `${other} to ${change?.content}`).join(', ');
    if (changing.length >= this.#parallel)
      this.#findings.add(
        'at most `parallel` hosts change at a time',
        `${name} changes to ${content} during the changes of ${tell(changing)}`,
      );
    const own = this.#changeOf(content);
    // A host needn't know of keys that were put and deleted again.
    const isOther = (revision: number) => this.valuesAt(revision) !== this.valuesAt(own);
    const mixed = changing.filter(([, { change }]) => isOther(this.#changeOf(change?.content ?? '')));
    if (mixed.length > 0)
      this.#findings.add('two rollouts never mix', `${name} changes to ${content} with ${tell(mixed)}`);
    // It may have received the keys before others changed them, and changed them back.
    const isCurrent = this.#changes.some((revision) => revision >= this.#newest && !isOther(revision));
    if (own < this.#newest && !isCurrent)
      this.#findings.add(
        'two rollouts never mix',
        `${name} changes to ${content}, after revision ${this.#newest} has begun`,
      );
    else this.#newest = Math.max(this.#newest, own);
    for (const [other, { refused }] of others) {
      if (refused === undefined || refused.atMs >= grantedMs) continue;
      if (this.#changeOf(refused.content) !== own) continue;
      // While it restores its file, the other slots are free.
      if (++refused.later >= this.#parallel)
        this.#findings.add(
          'a failure halts the rollout',
          `${name} changes to ${content}, which ${other} has refused`,
        );
    }
  }

  #host(name: string): Host {
    const host = this.#hosts.get(name) ?? {
      found: undefined,
      grantedMs: 0,
      untilMs: 0,
      change: undefined,
      refused: undefined,
    };
    this.#hosts.set(name, host);
    return host;
  }

  /** The values of the directory's keys at a revision. */
  valuesAt(revision: number): string {
    const keys = this.#model.range(`${this.#directory}/`, `${this.#directory}0`, revision);
    return keys.map(({ value }) => value.toString()).join();
  }

  /** The revision of the newest change that a file contains. */
  #changeOf(content: string): number {
    while (this.#searched < this.#model.head) {
      this.#searched++;
      if (this.#model.events(this.#searched).some(({ key }) => key.startsWith(`${this.#directory}/`)))
        this.#changes.push(this.#searched);
    }
    return this.#changes.findLast((revision) => revision <= revisionOf(content)) ?? 0;
  }
}

function revisionOf(content: string): number {
  return Number(content.split(' ')[1]);
}
