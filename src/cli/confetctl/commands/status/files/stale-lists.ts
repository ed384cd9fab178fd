// How a daemon's status shows the prefixes that no list sync keeps current.

import type { GoJson } from '../../../../../lib/text/index.ts';
import type { RenderStatusResponse, StaleList } from '../../../../../proto/generated/render.ts';
import { snakeCaseExcept } from '../../../../output/json-line.ts';
import { wrap } from '../../../../output/layout.ts';
import { reasonJson } from '../../../files/json.ts';
import { type ConnectionContext, stepLines } from '../../../invocation/suggestions.ts';

export function staleListLines(
  { staleLists }: RenderStatusResponse,
  connection: ConnectionContext,
): string[] {
  return staleLists.flatMap(({ reason }) =>
    reason ? [...wrap(`error: ${reason.message}`, ''), ...stepLines(reason.steps, connection)] : [],
  );
}

/** Undefined if no list is stale, so that the output has no such field. */
export function staleListsJson(staleLists: readonly StaleList[]): GoJson | undefined {
  if (staleLists.length === 0) return undefined;
  return staleLists.map(({ reason, ...others }) => ({
    ...snakeCaseExcept(others),
    reason: reasonJson(reason),
  }));
}
