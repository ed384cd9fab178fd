import { type GoJsonObject, plural } from '../../../lib/text/index.js';
import type { HookStatus, RenderStatusResponse } from '../../../proto/generated/render.js';
import { stateName } from '../../../proto/index.js';
import { snakeCase } from '../../output/json-line.js';
import { INDENT, type Indicators, labeled, wrap } from '../../output/layout.js';
import { statusJson } from './json.js';

/** The lines of `render status` for the hooks. */
export function hookLines(
  { hooks, hiddenHooks }: RenderStatusResponse,
  indicators: Indicators,
  nowMs: number,
): string[] {
  const hidden = `${plural(hiddenHooks, 'hook')} not shown: this user may not read all of their keys`;
  return [
    ...hooks.flatMap(({ name, status, backlog }) => {
      const retryInSeconds = Math.max(1, Math.ceil(((status?.retryAt ?? 0) - nowMs) / 1000));
      const progress = [
        `rev ${status?.appliedRevision ?? 0}`,
        backlog > 0 ? `, ${plural(backlog, 'change')} to deliver` : '',
        status?.retryAt ? `; retry in ${retryInSeconds} s` : '',
      ];
      return [
        ...labeled(`${indicators[stateName(status)]} hook ${name}`, progress.join('')),
        ...wrap(status?.reason?.message ?? '', INDENT),
        ...(status?.warnings ?? []).flatMap(({ message }) => wrap(`warning: ${message}`, INDENT)),
      ];
    }),
    ...(hiddenHooks > 0 ? wrap(hidden, '') : []),
  ];
}

/** Such as `notify#1: failed: hook failed: exit 1`. */
export function hookSummary({ name, status }: HookStatus): string {
  return [name, stateName(status), ...(status?.reason ? [status.reason.message] : [])].join(': ');
}

export function hookJson(hook: HookStatus): GoJsonObject {
  return {
    name: hook.name,
    ...statusJson(hook.status),
    ...snakeCase(hook, 'wantedRevision', 'backlog', 'runs', 'failures', 'gaps', 'skipped'),
  };
}

/** The lines of `put --wait` and `render wait` for the hooks that have processed the change. */
export function deliveredLines(hooks: readonly string[]): string {
  return hooks.map((name) => `hook ${name}  ran\n`).join('');
}
