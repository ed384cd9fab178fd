import type { StatusPoller } from '../methods/render-status.ts';
import type { Sample } from '../metrics-registry/metric.ts';
import type { Registry } from '../metrics-registry/registry.ts';
import { joinProblems, type OwnProblems } from '../problems/list.ts';

const OTHERS = '(others)';

/** Registers the daemon's list of problems. `renderer` returns undefined while the daemon has none. */
export function registerProblemMetric(
  registry: Registry,
  own: OwnProblems | undefined,
  renderer: () => Pick<StatusPoller, 'problems'> | undefined,
): void {
  const description = {
    name: 'confetd_problem',
    help: `1 for each present problem. Beyond 20 of a reason, the subject \`${OTHERS}\` has the number of the rest.`,
    labelNames: ['reason', 'severity', 'subject'],
  };
  registry.gauge(description, async () => {
    const [ofDaemon = [], ofRenderer] = await Promise.all([own?.(), renderer()?.problems()]);
    return joinProblems(ofDaemon, ofRenderer).flatMap(({ subject, reason, more }) => {
      const labels = { reason: reason?.code ?? '', severity: reason?.severity ?? '' };
      const samples: Sample<number>[] = [[1, { ...labels, subject }]];
      if (more > 0) samples.push([more, { ...labels, subject: OTHERS }]);
      return samples;
    });
  });
}
