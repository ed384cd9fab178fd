import { hash } from 'node:crypto';
import { type CommandSpec, commandText } from '../../../lib/subprocess/index.ts';
import {
  programNames,
  type Service,
  type ServiceSpec,
  type ServiceWarning,
  type WarningSource,
} from '../../../services/index.ts';
import { EMPTY_BACKEND, type FoundWarning } from '../../model/index.ts';

/** Bounds on the distinct warnings of one output, and on the text of each. */
const MAX_WARNINGS = 1_000;
const MAX_CHARACTERS = 500;
const QUOTED = /(?<=^|\s)(["'])([^\s"']+)\1/g;

/**
 * Whether a check has the service parse its configuration, so that its output has all warnings. Another one, such as that
 * of a password file, prints none although they still exist.
 */
export function isParse(command: CommandSpec, spec: ServiceSpec): boolean {
  const names = programNames(spec);
  return commandText(command)
    .split(/[\s/]/)
    .some((word) => names.includes(word));
}

/** The distinct warnings in an output, whose texts aren't redacted yet. Undefined if the service's driver recognizes none. */
export function findWarnings(
  service: Service,
  output: string,
  source: WarningSource,
): readonly FoundWarning[] | undefined {
  const warnings = service.configuration?.readWarnings(output, source);
  return warnings && distinctWarnings(warnings);
}

/** Counts the repetitions of each warning, and bounds their number and their texts. */
export function distinctWarnings(warnings: readonly ServiceWarning[]): readonly FoundWarning[] {
  const found = new Map<string, FoundWarning>();
  for (const { text, path, fingerprint, isOwn = false, isEmptyBackend, kind, dests } of warnings) {
    const prefix = isEmptyBackend ? EMPTY_BACKEND : kind === undefined ? '' : `${kind} `;
    const id = prefix + hash('sha256', fingerprint).slice(0, 16);
    const count = (found.get(id)?.count ?? 0) + 1;
    const shown = text.slice(0, MAX_CHARACTERS);
    const quoted = [...shown.matchAll(QUOTED)].map(([, , word = '']) => word);
    found.set(id, { id, count, text: shown, path, quoted, isOwn, ...(dests && { dests }) });
  }
  return [...found.values()].slice(0, MAX_WARNINGS);
}
