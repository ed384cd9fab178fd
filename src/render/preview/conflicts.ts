import { inRole } from '../confdir/index.js';
import { describeReason } from '../model/index.js';
import { type FileChange, redactQuotes } from '../service/index.js';
import type { RenderDeps } from '../wiring.js';
import { type CheckRequest, publicDests, type Verdict } from './checks.js';

/** Returns a failure for each file that the running service of this host is known to reject, whatever its check says. */
export async function checkConflicts(
  services: RenderDeps['services'],
  { files, previous, untouched = [], isChecked, secret, redact }: CheckRequest,
): Promise<ReadonlyMap<string, Verdict>> {
  const checked = files.filter(isChecked);
  const contents = new Map(previous.map(({ resource, content }) => [resource.dest, content]));
  const specs = new Map(checked.map(({ resource: { service } }) => [service?.id, service]));
  const shown = publicDests({ files, untouched, secret });
  const verdicts = new Map<string, Verdict>();
  for (const spec of specs.values()) {
    if (spec === undefined || spec.isSupervised === true) continue;
    const changes = checked
      .filter(({ resource }) => resource.service?.id === spec.id)
      .map(({ resource, content: after }): FileChange => {
        const before = contents.get(resource.dest);
        const { dest, role, allowsRestart } = inRole(resource, [after, before]);
        return { dest, role, allowsRestart, before, after, isNew: before === undefined };
      });
    const hasSecrets = secret.some(({ service }) => service?.id === spec.id);
    for (const [dest, conflict] of (await services(spec).configuration?.predictRejections(changes)) ?? []) {
      const detail = redactQuotes(conflict, (quote, source = '') =>
        hasSecrets && !shown.has(source) ? redact(quote) : quote,
      );
      verdicts.set(dest, {
        result: 'failed',
        detail: describeReason({ code: 'ServiceConflict', service: spec.name, detail }, dest),
        missingProgram: false,
      });
    }
  }
  return verdicts;
}
