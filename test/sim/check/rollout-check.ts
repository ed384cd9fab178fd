import type { ServiceChange, ServiceResult } from '../../../src/services/types.ts';
import type { VirtualClock } from '../clock.ts';
import type { Model } from './model.ts';
import type { Violations } from './violations.ts';

/** A change of a host's service, from the reload until the service has been healthy for a while, or is rolled back. */
interface Change {
  readonly content: string;
  /** When the slot expires. A host that is still changing then is down or hung, and the others needn't wait for it. */
  readonly untilMs: number;
  isOver: boolean;
}

interface Host {
  /**
   * The file at confetd's start. Reloading it isn't a new change: that began earlier, or the service booted with it.
   */
  initialContent: string | undefined;
  /** When it last began to ask for a slot. */
  askedMs: number;
  /** Whether it may have halted a rollout, which lets it try further changes. */
  hasFailed: boolean;
  /** When the host's last slot was granted, and when its lease expires. */
  grantedMs: number;
  untilMs: number;
  change: Change | undefined;
  /**
   * The content that the service has rejected, when, and how many hosts have started the same change since. Unset if
   * the host may have been unable to report the failure, because of a fault or because its slot had expired.
   */
  rejection: { readonly content: string; readonly atMs: number; laterStarts: number } | undefined;
}

/**
 * Checks that hosts change one after another, all to the same keys, and none after one has failed. Each rendered file
 * contains the revision of its keys, and the version of its template.
 * The check is independent of the protocol by which the hosts coordinate.
 */
export class RolloutCheck {
  readonly #clock: VirtualClock;
  readonly #violations: Violations;
  readonly #model: Model;
  readonly #directory: string;
  readonly #parallel: number;
  readonly #hosts = new Map<string, Host>();
  /** The revisions that changed the keys, and up to which revision the history was searched. */
  readonly #changes: number[] = [];
  #searched = 0;
  /** The values and templates that no host accepts, by when the first failure was reported. */
  readonly #halted = new Map<string, number>();
  /** The newest change that any host has started to apply. */
  #newest = 0;
  /** Number of changes, for the summary. */
  changes = 0;

  constructor(
    ports: { readonly clock: VirtualClock; readonly violations: Violations; readonly model: Model },
    { directory, parallel }: { readonly directory: string; readonly parallel: number },
  ) {
    this.#clock = ports.clock;
    this.#violations = ports.violations;
    this.#model = ports.model;
    this.#directory = directory;
    this.#parallel = parallel;
  }

  /** Called when confetd starts on a host. */
  started(name: string, initialContent: string | undefined): void {
    const host = this.#host(name);
    host.initialContent = initialContent;
    // The new file was lost in a power failure, so the service has booted with the previous one.
    if (host.change !== undefined && host.change.content !== initialContent) host.change.isOver = true;
    this.interrupted(name);
  }

  /** Called when a host is killed, paused or partitioned, so that it may fail to report a rejected change. */
  interrupted(name: string): void {
    this.#host(name).rejection = undefined;
  }

  asked(name: string): void {
    this.#host(name).askedMs = this.#clock.monotonicMs();
  }

  /** Called when a host begins to report a failure. Returns the function to call when it has. */
  reporting(name: string): () => void {
    const host = this.#host(name);
    const { rejection } = host;
    host.hasFailed = true;
    return () => {
      if (rejection === undefined || host.rejection !== rejection) return;
      for (const part of partsOf(rejection.content))
        if (part.endsWith('!all') && !this.#halted.has(part))
          this.#halted.set(part, this.#clock.monotonicMs());
    };
  }

  granted(name: string, untilMs: number): void {
    const host = this.#host(name);
    host.grantedMs = this.#clock.monotonicMs();
    host.untilMs = untilMs;
  }

  /** Called when a host's service is reloaded with new content. */
  began(name: string, content: string): void {
    const host = this.#host(name);
    const isNew = host.initialContent !== undefined && host.initialContent !== content;
    if (host.initialContent !== content) this.#checkContent(name, host, content);
    if (isNew) this.#checkChange(name, host, content);
    if (isNew) this.changes++;
    // From now on, the same content can be a new change.
    host.initialContent = '';
    host.change = { content, untilMs: isNew ? host.untilMs : 0, isOver: false };
  }

  /** Called with the result of a reload. */
  ended(name: string, purpose: ServiceChange['purpose'], status: ServiceResult['status']): void {
    const host = this.#host(name);
    const { change } = host;
    if (status === 'rejected' && purpose === 'change') {
      const atMs = this.#clock.monotonicMs();
      if (change !== undefined && atMs < host.untilMs)
        host.rejection = { content: change.content, atMs, laterStarts: 0 };
      return;
    }
    if (change !== undefined) change.isOver = true;
  }

  /** Also applies to the first file of a host, and to a service that is stopped. */
  #checkContent(name: string, { askedMs, hasFailed }: Host, content: string): void {
    const expected = `${this.valuesAt(revisionOf(content))} ${revisionOf(content)} ${templateOf(content)}`;
    if (content !== expected)
      this.#violations.add(
        'a file has the keys of one revision',
        `${name} has ${content} instead of ${expected}`,
      );
    const halted = partsOf(content).find((part) => (this.#halted.get(part) ?? askedMs) < askedMs);
    if (halted !== undefined && !hasFailed)
      this.#violations.add(
        'what has halted a rollout reaches no further host',
        `${name} changes to ${content}, although ${halted} has failed`,
      );
  }

  #checkChange(name: string, { grantedMs }: Host, content: string): void {
    const now = this.#clock.monotonicMs();
    const others = [...this.#hosts].filter(([other]) => other !== name);
    const changing = others.filter(([, { change }]) => change && !change.isOver && now < change.untilMs);
    const describe = (hosts: typeof others) =>
      hosts.map(([other, { change }]) => `${other} to ${change?.content}`).join(', ');
    if (changing.length >= this.#parallel)
      this.#violations.add(
        'at most `parallel` hosts change at a time',
        `${name} changes to ${content} during the changes of ${describe(changing)}`,
      );
    const own = this.#changeRevision(content);
    // A host needn't know of keys that were put and deleted again.
    const differs = (revision: number) => this.valuesAt(revision) !== this.valuesAt(own);
    const mixed = changing.filter(([, { change }]) => differs(this.#changeRevision(change?.content ?? '')));
    if (mixed.length > 0)
      this.#violations.add('two rollouts never mix', `${name} changes to ${content} with ${describe(mixed)}`);
    // The host may have received the keys before others changed them, and changed them back.
    const isCurrent = this.#changes.some((revision) => revision >= this.#newest && !differs(revision));
    if (own < this.#newest && !isCurrent)
      this.#violations.add(
        'two rollouts never mix',
        `${name} changes to ${content}, after revision ${this.#newest} has begun`,
      );
    else this.#newest = Math.max(this.#newest, own);
    for (const [other, { rejection }] of others) {
      if (rejection === undefined || rejection.atMs >= grantedMs) continue;
      if (
        this.#changeRevision(rejection.content) !== own ||
        templateOf(rejection.content) !== templateOf(content)
      )
        continue;
      // While the failed host rolls back, the other slots are free.
      if (++rejection.laterStarts >= this.#parallel)
        this.#violations.add(
          'a failure halts the rollout',
          `${name} changes to ${content}, which ${other} has rejected`,
        );
    }
  }

  #host(name: string): Host {
    const host = this.#hosts.get(name) ?? {
      initialContent: undefined,
      askedMs: 0,
      hasFailed: false,
      grantedMs: 0,
      untilMs: 0,
      change: undefined,
      rejection: undefined,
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
  #changeRevision(content: string): number {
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

function templateOf(content: string): string {
  return content.split(' ')[2] ?? '';
}

/** Its values, and the version of its template. */
function partsOf(content: string): readonly string[] {
  return content.split(/[ ,]/);
}
