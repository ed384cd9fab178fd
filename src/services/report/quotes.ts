/**
 * Marks the parts of a message that quote a service or its files. Those may be secret, and only the caller knows whether
 * they are, so every message of a result has to pass through {@link redactQuotes} before it is shown or saved.
 */
import type { NotInEffect, ServiceResult, SettingOrigin } from '../types.ts';

/** Unicode reserves U+FDD0 to U+FDD2 for internal use, so they don't occur in ordinary text. */
const MARKS = /[\uFDD0-\uFDD2]/g;
const QUOTE = /\uFDD0(?:([^\uFDD0-\uFDD2]*)\uFDD2)?([^\uFDD0-\uFDD2]*)\uFDD1/g;

/** For `source`, see {@link quoted}. `dest` is set if the message concerns only that file. */
type Redact = (quote: string, source?: string, dest?: string) => string;

/**
 * Marks a text as a quote. `source` is the destination from which confetd itself has read the text, which is then only
 * as secret as that file. Marks within the text are replaced, so that a file can't end its own quote early.
 */
export function quoted(text: string, source?: string): string {
  const parts = source === undefined ? [text] : [source, text];
  return `\uFDD0${parts.map((part) => part.replace(MARKS, '\uFFFD')).join('\uFDD2')}\uFDD1`;
}

/** Marks the value of a setting as a quote. */
export function quotedSetting(value: string | number, { dest, isIndirect }: SettingOrigin): string {
  return quoted(String(value), isIndirect ? undefined : dest);
}

/** Whether confetd has read every quote in a message from the file `dest`. */
export function quotesOnly(message: string, dest: string): boolean {
  return message.matchAll(QUOTE).every(([, source]) => source === dest);
}

/** Replaces each quote in a message with what `redact` returns for it. */
export function redactQuotes(message: string, redact: Redact): string {
  return message.replace(QUOTE, (_marked, source: string | undefined, quote: string) =>
    redact(quote, source),
  );
}

/** Redacts the quotes in all messages of a result. Its `output` has no marks, because all of that is a quote. */
export function redactResult(result: ServiceResult, redact: Redact): ServiceResult {
  const { reason, steps, notInEffect, probeWarnings } = result;
  return {
    ...result,
    reason: redactQuotes(reason, redact),
    steps: steps.map((step) => ({ ...step, text: redactQuotes(step.text, redact) })),
    ...(notInEffect && { notInEffect: redactNotInEffect(notInEffect, redact) }),
    ...(probeWarnings && {
      probeWarnings: new Map([...probeWarnings].map(([key, text]) => [key, redactQuotes(text, redact)])),
    }),
  };
}

/** Redacts the quotes in each reason. An entry without a quote stays the same object. */
export function redactNotInEffect(
  restarts: ReadonlyMap<string, NotInEffect>,
  redact: Redact,
): ReadonlyMap<string, NotInEffect> {
  return new Map(
    [...restarts].map(([dest, restart]) => {
      const reason = redactQuotes(restart.reason, (quote, source) => redact(quote, source, dest));
      return [dest, reason === restart.reason ? restart : { ...restart, reason }];
    }),
  );
}
