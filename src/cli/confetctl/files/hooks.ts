import type { GoJsonObject } from '../../../lib/text/index.ts';
import type { HookStatus } from '../../../proto/generated/render.ts';
import { stateName } from '../../../proto/index.ts';
import { snakeCaseExcept } from '../../output/json-line.ts';
import { statusJson } from './json.ts';

/** Such as `notify#1: failed: hook failed on /a of revision 3: exit 1`. */
export function hookSummary({ name, status }: HookStatus): string {
  return [name, stateName(status), ...(status?.reason ? [status.reason.message] : [])].join(': ');
}

export function hookJson({ name, status, ...others }: HookStatus): GoJsonObject {
  return {
    name,
    ...statusJson(status),
    ...snakeCaseExcept(others, 'subtrees', 'patterns', 'lastRun', 'lastOutput'),
  };
}

/** The lines of `put --wait` and `wait` for the hooks that have processed the change. */
export function deliveredLines(hooks: readonly string[]): string {
  return hooks.map((name) => `hook ${name}  ran\n`).join('');
}
