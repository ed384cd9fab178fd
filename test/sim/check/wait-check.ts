import type { Replies } from '../../../src/fleet/requests/ask.ts';
import type { FleetAnswer } from '../../../src/fleet/requests/records.ts';
import type { Model } from './model.ts';
import type { Violations } from './violations.ts';

/** What was really on a host at the moment of its answer. */
export interface HostTruth {
  readonly file: string | undefined;
  /** The last content that its service has accepted. */
  readonly loaded: string | undefined;
}

/** Checks that a wait for the fleet is true on every host that it counts, and that it leaves out no host that runs. */
export class WaitCheck {
  readonly #violations: Violations;
  readonly #model: Model;
  readonly #valuesAt: (revision: number) => string;
  /** The contents that answers vouch for, by the revision of the request and the name of the host. A host may answer again. */
  readonly #answers = new Map<number, Map<string, (string | undefined)[]>>();

  constructor(violations: Violations, model: Model, valuesAt: (revision: number) => string) {
    this.#violations = violations;
    this.#model = model;
    this.#valuesAt = valuesAt;
  }

  /** Called when a host has an answer, before it is written. */
  answered(requestRevision: number, host: string, answer: FleetAnswer<'wait'>, truth: HostTruth): void {
    if (answer.state !== 'up_to_date') return;
    const byHost = this.#answers.get(requestRevision) ?? new Map<string, (string | undefined)[]>();
    const content = answer.findings?.includes('unconfirmed') === true ? truth.file : truth.loaded;
    this.#answers.set(requestRevision, byHost.set(host, [...(byHost.get(host) ?? []), content]));
  }

  /** Called when a host has deleted its records. */
  left(host: string, serviceRuns: boolean): void {
    if (serviceRuns)
      this.#violations.add('a host leaves only after its service has stopped', `${host} has left`);
  }

  /**
   * Called with the replies to a wait for a revision. `reporting` are the hosts whose confetd has held its name throughout,
   * and `gone` those that had left before, and haven't been replaced. Returns whether the wait has succeeded.
   */
  ended(
    revision: number,
    replies: Replies<'wait'>,
    reporting: readonly string[],
    gone: readonly string[],
  ): boolean {
    const { answered, silent, uncounted, outage } = replies;
    for (const { name } of [...answered, ...silent, ...uncounted].filter((host) => gone.includes(host.name)))
      this.#violations.add(
        'no wait names a host that has left',
        `the wait for revision ${revision} names ${name}`,
      );
    const confirmed = answered.filter(({ answer }) => answer.state === 'up_to_date');
    // This holds for each answer, also if the wait fails because of another host.
    for (const { name } of confirmed) {
      const contents = this.#answers.get(replies.revision)?.get(name) ?? [];
      if (contents.length === 0 || !contents.every((content) => this.#hasRevision(content, revision)))
        this.#violations.add(
          'a wait is true on every host that it counts',
          `${name} has confirmed revision ${revision}, which is ${this.#valuesAt(revision)}, with ${contents.join(' and ')}`,
        );
    }
    const isSuccess =
      outage === undefined &&
      silent.length === 0 &&
      confirmed.length > 0 &&
      confirmed.length === answered.length;
    const missed = reporting.filter((host) => !confirmed.some(({ name }) => name === host));
    if (isSuccess && missed.length > 0)
      this.#violations.add(
        'a wait counts every host that runs',
        `revision ${revision} lacks ${missed.join()}`,
      );
    return isSuccess;
  }

  /** Whether a content has the keys of this revision or a later one. */
  #hasRevision(content: string | undefined, revision: number): boolean {
    const values = content?.split(' ')[0];
    for (let later = revision; later <= this.#model.head; later++)
      if (this.#valuesAt(later) === values) return true;
    return false;
  }
}
