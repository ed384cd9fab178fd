import { ConfetdError } from '../lib/index.ts';
import { truncatedList } from '../lib/text/index.ts';
import { FunctionError } from './function.ts';
import type { Phrase } from './phrase.ts';

const MAX_SKIPPED_ERRORS = 1000;
const MAX_NAMED_VARIABLES = 50;

/** Returns the environment variable whose absence has caused an error, if any. */
export function missingVariableOf(error: unknown): Phrase | undefined {
  if (error instanceof FunctionError && error.missingVariable !== undefined) return error.missingVariable;
  return error instanceof Error ? missingVariableOf(error.cause) : undefined;
}

/** Collects the variables that one render lacks, so that the user needn't start a container once for each of them. */
export class MissingVariables {
  readonly #firstError: unknown;
  readonly #variables = new Map<string, Phrase>();
  #errorCount = 0;

  constructor(firstError: unknown) {
    this.#firstError = firstError;
    this.add(firstError);
  }

  get isFull(): boolean {
    return this.#errorCount >= MAX_SKIPPED_ERRORS;
  }

  /** An error with another cause is dropped, because it may only be a consequence of the first one. */
  add(error: unknown): void {
    this.#errorCount++;
    const variable = missingVariableOf(error);
    if (variable !== undefined) this.#variables.set(variable.text, variable);
  }

  /** Returns the first error, followed by the names of the other variables. */
  toError(): unknown {
    const [, ...others] = this.#variables.values();
    if (others.length === 0 || !(this.#firstError instanceof ConfetdError)) return this.#firstError;
    const { code, message, summary, cause, position } = this.#firstError;
    const suffix = (form: keyof Phrase): string => {
      const names = others.map((variable) => variable[form]);
      return `; also missing: ${truncatedList(names, MAX_NAMED_VARIABLES)}`;
    };
    return new ConfetdError(code, message + suffix('text'), {
      cause,
      position,
      summary: summary && summary + suffix('summary'),
    });
  }
}
