// Asks an endpoint what a change would do, before it is stored. Silence and errors are no pass.

import type { Client } from '../../../client/index.ts';
import { isUnreachable } from '../../../fleet/index.ts';
import { codeOf, lacksPermission, messageOf } from '../../../lib/index.ts';
import { type Clock, type Random, sleep } from '../../../lib/io/index.ts';
import { byteText, DISCARDED_TEXT, goQuote, notRevealable, printableLine } from '../../../lib/text/index.ts';
import {
  type ProposedKey,
  type RejectedValue,
  RenderService,
  RenderTurnRequest,
  RenderValidateRequest,
} from '../../../proto/generated/render.ts';
import { TURN_SECRET_BYTES, Turn } from '../../../proto/index.ts';
import { failure } from '../../exit-error.ts';
import { shortenPath } from '../files/paths.ts';
import type { CheckOutcome } from './review-output.ts';

/** Longer than a daemon takes to load and render edited templates. A short --timeout doesn't shorten it. */
const SILENCE_MS = 15_000;
/** Longer than the daemon lets a check wait and run, so that its own message arrives. */
const CHECK_TIMEOUT_MS = 5 * 60_000;
const RETRY_MS = 200;

type Endpoints = Pick<Client, 'endpoints' | 'callAt'>;

/** The examination of one command's change, with its turn. */
export class Examination {
  readonly #client: Endpoints;
  readonly #clock: Clock;
  readonly #deadlineMs: number;
  readonly #reveal: boolean;
  /** The endpoints that haven't been silent. */
  readonly #endpoints: Set<string>;
  readonly #secret: Buffer;

  constructor(
    client: Endpoints,
    { clock, random }: { readonly clock: Clock; readonly random: Random },
    { timeout, reveal = false }: { readonly timeout: number; readonly reveal?: boolean },
  ) {
    this.#client = client;
    this.#clock = clock;
    this.#deadlineMs = clock.monotonicMs() + timeout;
    this.#reveal = reveal;
    this.#endpoints = new Set(client.endpoints);
    this.#secret = Buffer.from(Array.from({ length: TURN_SECRET_BYTES }, () => random.uint32() % 256));
  }

  /** Repeats `examine` until it has run within one turn for the keys. The caller has to end that turn after its write. */
  async inTurn(keys: readonly Buffer[], examine: () => Promise<void>): Promise<Turn> {
    let giver = '';
    const turn = new Turn(async (action) => {
      const request = RenderTurnRequest.fromPartial({ secret: this.#secret, ends: action === 'end' });
      if (action !== 'take') return await this.#client.callAt(giver, RenderService.turn, request);
      return await this.#ask((endpoint) => {
        giver = endpoint;
        return this.#client.callAt(endpoint, RenderService.turn, { ...request, keys: [...keys] }, SILENCE_MS);
      }).catch((error: unknown) => {
        // Any other error is an answer, as from etcd or the previous release.
        if (isUnreachable(error)) throw error;
        return undefined;
      });
    }, this.#clock);
    try {
      do {
        await turn.take(this.#deadlineMs).catch((error: unknown) => {
          throw failure(`nothing was stored: ${notChecked(error)}`);
        });
        await examine();
        if (await turn.lasts()) return turn;
      } while (this.#clock.monotonicMs() < this.#deadlineMs);
      throw failure(`nothing was stored: ${notChecked('its turn has expired')}`);
    } catch (error) {
      await turn.end();
      throw error;
    }
  }

  /** Fails if the change would newly give a file a reason that fails its wait. It passes if the endpoint can't tell. */
  async validate(
    keys: readonly ProposedKey[],
    rules: Pick<RenderValidateRequest, 'strict' | 'allowsInvalid'>,
  ): Promise<void> {
    if (keys.length === 0) return;
    const request = RenderValidateRequest.fromPartial({ keys: [...keys], reveal: this.#reveal, ...rules });
    const response = await this.#ask((endpoint) =>
      this.#client.callAt(endpoint, RenderService.validate, request, SILENCE_MS),
    ).catch((error: unknown) => {
      const isDenied = lacksPermission(error) || codeOf(error) === 'permission_denied';
      // A refusal of --reveal must not let an invalid value pass.
      if (isDenied && this.#reveal) throw error;
      if (isDenied || cannotTell(error) || isTooLarge(error)) return undefined;
      throw failure(notChecked(error));
    });
    if (this.#reveal && response?.mayReveal === false) throw failure(REVEAL_UNKNOWN);
    // The previous release doesn't know `allowsInvalid`.
    const rejections = response?.rejections.filter(
      ({ isLastServer }) => isLastServer || !rules.allowsInvalid,
    );
    if (!rejections?.length) return;
    const text = describeRefusal(keys, rejections);
    throw failure(response?.mayReveal ? text : text.replaceAll(DISCARDED_TEXT, notRevealable('its host')));
  }

  /** Has the files rendered and checked, unless the endpoint can't tell. */
  async check(keys: readonly ProposedKey[], isForWrite: boolean): Promise<CheckOutcome> {
    const request = { keys: [...keys], revision: 0, reveal: this.#reveal, isForWrite };
    try {
      // The commands of a check have timeouts of their own, so the last endpoint gets the time that they need.
      const response = await this.#ask((endpoint, isLast) =>
        this.#client.callAt(endpoint, RenderService.check, request, isLast ? CHECK_TIMEOUT_MS : SILENCE_MS),
      );
      if (this.#reveal && !response.mayReveal) throw failure(REVEAL_UNKNOWN);
      return { type: 'checked', response };
    } catch (error) {
      if (codeOf(error) === 'unimplemented') return { type: 'unavailable', reason: NO_FILES };
      if (cannotTell(error)) return { type: 'unavailable', reason: messageOf(error) };
      const advice = isForWrite && isUnreachable(error) ? `\n${ADVICE}` : '';
      throw failure(
        `nothing was written, because the files could not be checked: ${messageOf(error)}${advice}`,
      );
    }
  }

  /** Returns the first answer. A silent endpoint is given up, and one that isn't ready is asked again until --timeout. */
  async #ask<Response>(call: (endpoint: string, isLast: boolean) => Promise<Response>): Promise<Response> {
    const left = this.#endpoints;
    for (;;) {
      let lastError: unknown;
      for (const endpoint of Array.from(left)) {
        try {
          return await call(endpoint, left.size === 1);
        } catch (error) {
          if (codeOf(error) !== 'deadline_exceeded' && !isBusy(error)) throw error;
          left.delete(endpoint);
          // The endpoint goes last: a member that is cut off takes seconds to say so, and would use up each turn.
          if (isBusy(error)) left.add(endpoint);
          lastError = error;
        }
      }
      if (left.size === 0 || this.#clock.monotonicMs() >= this.#deadlineMs) throw lastError;
      await sleep(this.#clock, RETRY_MS);
    }
  }
}

const ADVICE = 'To store it anyway, add --check=false.';
const NO_FILES =
  'this server renders no files; to check them, use the endpoint of a host that does: a member, or a host with --proxy on';
/** For an answer without `mayReveal` to a request with `reveal`. A daemon that knows the field would have refused it. */
const REVEAL_UNKNOWN =
  'the daemon at this endpoint is too old for --reveal: upgrade it, or write the keys into a file, and run confetd validate --mock FILE --reveal on its host';

function notChecked(error: unknown): string {
  return `the change could not be checked: ${messageOf(error)}\n${ADVICE}`;
}

function cannotTell(error: unknown): boolean {
  return codeOf(error) === 'unimplemented' || codeOf(error) === 'failed_precondition';
}

/** A deletion of a range or a rollback may have more keys than one request can name. */
function isTooLarge(error: unknown): boolean {
  return /larger than max|request is too large/.test(messageOf(error));
}

function isBusy(error: unknown): boolean {
  return codeOf(error) === 'unavailable' || (codeOf(error) === 'resource_exhausted' && !isTooLarge(error));
}

function describeRefusal(keys: readonly ProposedKey[], all: readonly RejectedValue[]): string {
  const puts = keys.filter(({ value }) => value !== undefined);
  // Without a file, it is about the name of an item. The previous release sends no codes, and
  // rejects only values and the removal of a last server.
  const invalid = all.filter(
    ({ key, dest, code, isLastServer }) => !isLastServer && (key !== '' || dest === '' || code === ''),
  );
  const emptied = all.filter(({ isLastServer }) => isLastServer);
  // An invalid value may be why a list is empty, and an empty list why a check fails.
  const rejections = [invalid, emptied].find(({ length }) => length > 0) ?? all;
  // All files of a for_each have the same template.
  const lines = new Set(
    rejections.map(({ template, key, problem }) => {
      // The error of a render names its template and its key itself.
      if (template === '' || problem.includes(`${template}:`)) return problem;
      return `${template}: ${puts.length > 1 && key !== '' ? `${goQuote(key)}: ` : ''}${problem}`;
    }),
  );
  const subject = puts.length === 1 && puts[0] ? goQuote(byteText(puts[0].key)) : 'a value';
  let heading = `the change would break ${shortenPath(all[0]?.dest ?? '')}`;
  if (rejections === invalid) heading = `${subject} would be invalid`;
  if (rejections === emptied) heading = 'the change would leave requests without a server';
  const details = [...lines].flatMap((text) => text.split('\n')).map((line) => `    ${line}`);
  return [heading, ...details, ADVICE].map((line) => printableLine(line)).join('\n');
}
