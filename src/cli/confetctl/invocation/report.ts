import type { GoJsonObject } from '../../../lib/text/index.ts';
import { jsonLine } from '../../output/json-line.ts';
import type { Output } from '../../output/printer.ts';
import type { Invocation } from './command.ts';

/** Reports the result of one step of a command, as text and as fields of the command's JSON document. */
export type Report = (text: Output, fields: GoJsonObject) => Promise<void>;

/**
 * Runs a command that has several steps. Text is printed after each step. With `-w json`, the fields of all steps are
 * printed as one document at the end, also if a later step fails.
 */
export async function withReport<T>(invocation: Invocation, run: (report: Report) => Promise<T>): Promise<T> {
  if (invocation.globals['write-out'] !== 'json') return await run((text) => invocation.print(text));
  let document: GoJsonObject | undefined;
  try {
    return await run(async (_text, fields) => {
      document = { ...document, ...fields };
    });
  } finally {
    if (document !== undefined) await invocation.print(jsonLine(document));
  }
}
