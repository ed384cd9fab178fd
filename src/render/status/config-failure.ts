// An error in conf.d, a recipe, a template or a helper is the reason of each file and hook that it holds back. These still
// follow their keys with the last valid version, so the reason exists only in statuses and waits: no reconcile fails for
// it, and no rollout halts.

import { isWithin } from '../../lib/index.ts';
import { type Hook, templateId } from '../confdir/index.ts';
import type { ConfigError, Definition, ManagedFile } from '../desired/index.ts';
import { type Reason, type Status, stateOf } from '../model/index.ts';

/** Further errors of one file stay among those of the host. */
const MAX_ERRORS = 5;

export interface ConfigFailure {
  readonly reason: Reason;
  /** The errors that the reason tells. */
  readonly errors: readonly ConfigError[];
}

export function configFailureOfFile(
  { resource, template }: Definition,
  all: readonly ConfigError[],
): ConfigFailure | undefined {
  const errors = all.filter(
    (error) =>
      isInDeclaration(error, resource) ||
      (error.service !== undefined && error.service === resource.service?.name) ||
      error.templates?.has(templateId(resource)),
  );
  return failureOf(errors, template !== undefined);
}

/** By destination, those of the files that one of the errors holds back. */
export function heldBack(
  files: Iterable<ManagedFile>,
  errors: readonly ConfigError[],
): ReadonlyMap<string, ConfigFailure> {
  const held = new Map<string, ConfigFailure>();
  if (errors.length === 0) return held;
  for (const { dest, definition } of files) {
    const failure = configFailureOfFile(definition, errors);
    if (failure !== undefined) held.set(dest, failure);
  }
  return held;
}

export function configFailureOfHook(hook: Hook, all: readonly ConfigError[]): ConfigFailure | undefined {
  return failureOf(
    all.filter((error) => isInDeclaration(error, hook)),
    false,
  );
}

function isInDeclaration({ file }: ConfigError, { position }: Pick<Hook, 'position'>): boolean {
  return file !== undefined && isWithin(file, position.file);
}

function failureOf(all: readonly ConfigError[], hasTemplate: boolean): ConfigFailure | undefined {
  if (all.length === 0) return undefined;
  const errors = all.slice(0, MAX_ERRORS);
  const detail = errors.map(({ message }) => message).join('\n');
  const reason: Reason = errors.every(({ templates }) => templates !== undefined)
    ? { code: 'TemplateFailed', detail, isLoadError: true, usesLastValid: hasTemplate }
    : { code: 'ConfigInvalid', detail, isLoadError: true, usesLastValid: true };
  return { reason, errors };
}

/** Makes the failure the reason of a status. Another problem, such as a pause, stays visible as the first warning. */
export function withConfigFailure(status: Status, failure: ConfigFailure | undefined): Status {
  if (failure === undefined) return status;
  const { reason, warnings } = status;
  const others = reason === undefined || stateOf(reason) === 'Pending' || isLoadError(reason) ? [] : [reason];
  return { ...status, reason: failure.reason, warnings: [...others, ...warnings] };
}

/** A reconcile has such a reason if there is no valid version of the template at all. */
export function isLoadError(reason: Reason | undefined): boolean {
  return reason !== undefined && 'isLoadError' in reason;
}

/** The messages of the errors that these failures tell. */
export function toldBy(failures: readonly (ConfigFailure | undefined)[]): ReadonlySet<string> {
  return new Set(failures.flatMap((failure) => failure?.errors.map(({ message }) => message) ?? []));
}
