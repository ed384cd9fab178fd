/**
 * Marks the parts of a message that quote a service or its files. Those may be secret, and only the caller knows whether
 * they are, so every message of a result has to pass through {@link redactQuotes} before it is shown or saved.
 */
import type { NotInEffect, ServiceResult } from '../types.js';

/** Unicode reserves U+FDD0 and U+FDD1 for internal use, so they don't occur in ordinary text. */
const MARKS = /[\uFDD0\uFDD1]/g;
const QUOTE = /\uFDD0([^\uFDD0\uFDD1]*)\uFDD1/g;

/** `dest` is set if the message concerns only that file. */
type Redact = (quote: string, dest?: string) => string;

/** Marks a text as a quote. Marks within the text are replaced, so that a file can't end its own quote early. */
export function quoted(text: string): string {
  return `\uFDD0${text.replace(MARKS, '\uFFFD')}\uFDD1`;
}

/** Replaces each quote in a message with what `redact` returns for it. */
export function redactQuotes(message: string, redact: Redact): string {
  return message.replace(QUOTE, (_marked, quote: string) => redact(quote));
}

/** Redacts the quotes in all messages of a result. Its `output` has no marks, because all of that is a quote. */
export function redactResult(result: ServiceResult, redact: Redact): ServiceResult {
  const { reason, steps, notInEffect } = result;
  return {
    ...result,
    reason: redactQuotes(reason, redact),
    steps: steps.map((step) => ({ ...step, text: redactQuotes(step.text, redact) })),
    ...(notInEffect && { notInEffect: redactNotInEffect(notInEffect, redact) }),
  };
}

/** Redacts the quotes in each reason. An entry without a quote stays the same object. */
export function redactNotInEffect(
  restarts: ReadonlyMap<string, NotInEffect>,
  redact: Redact,
): ReadonlyMap<string, NotInEffect> {
  return new Map(
    [...restarts].map(([dest, restart]) => {
      const reason = redactQuotes(restart.reason, (quote) => redact(quote, dest));
      return [dest, reason === restart.reason ? restart : { ...restart, reason }];
    }),
  );
}
