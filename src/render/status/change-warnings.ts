import { assumedConfigOf, BLIND_CHECK, type Resource } from '../confdir/index.js';
import type { ManagedFile } from '../desired/index.js';
import { type RenderOptions, type ShownWarning, serviceWarning, type Warning } from '../model/index.js';
import { skippedProgram } from '../reconcile/index.js';
import type { Health } from '../service/index.js';

export type WarningOptions = Pick<RenderOptions, 'syncOnly' | 'skipsUnavailable'>;

/** The samples of `--demo` are meant to be tried without their services, so the absence of one is no cause for alarm. */
export function markExpected(
  warning: Warning,
  { skipsUnavailable }: Pick<RenderOptions, 'skipsUnavailable'>,
): Warning {
  const isAbsence = warning.code === 'NotRunning' || warning.code === 'CheckSkipped';
  return skipsUnavailable && isAbsence ? { ...warning, isExpected: true } : warning;
}

/** A service that seems stopped may run with another main file than confetd has assumed. */
export function withAssumedConfig(warning: Warning, resource: Resource | undefined): Warning {
  if (warning.code !== 'NotRunning' || warning.isExpected) return warning;
  const assumedConfig = resource && assumedConfigOf(resource);
  return assumedConfig === undefined ? warning : { ...warning, assumedConfig };
}

/** The warnings that a file has caused, unless conf.d has since given the file another service. */
function shownWarnings(
  { resource: { service }, record }: ManagedFile,
  isSelected: (warning: ShownWarning) => boolean,
): readonly Warning[] {
  return record.value.warnings
    .filter(isSelected)
    .flatMap(({ service: id, text: output, revision: since }) =>
      id === service?.id ? { code: 'ServiceWarning', service: service.name, output, since } : [],
    );
}

/** What wasn't confirmed about the file in place: its check, and that its service has loaded it without a warning. */
export function changeWarnings(
  file: ManagedFile,
  health: Health | undefined,
  options: WarningOptions,
  isSelected: (warning: ShownWarning) => boolean = () => true,
): readonly Warning[] {
  const { resource, record, isUnused } = file;
  const { checkCmd, verifyCmd, service } = resource;
  const { check, verify } = record.value;
  const skipped = (checkCmd && skippedProgram(check)) || (verifyCmd && skippedProgram(verify));
  const warnings: (Warning | undefined)[] = [
    // A stopped service won't read such a file when it starts either.
    isUnused ? undefined : service && serviceWarning(service.name, record.value.service, health),
    ...shownWarnings(file, isSelected),
    resource.blindCheckCmd === undefined ? undefined : { code: 'CheckBlind', detail: BLIND_CHECK },
  ];
  if (options.syncOnly && (checkCmd ?? verifyCmd) !== undefined) warnings.unshift({ code: 'CheckSkipped' });
  else if (skipped) warnings.unshift({ code: 'CheckSkipped', program: skipped });
  return warnings
    .filter((warning) => warning !== undefined)
    .map((warning) => withAssumedConfig(markExpected(warning, options), resource));
}
