import type { RenderStatusResponse } from '../../src/proto/generated/render.ts';
import { type BriefStatus, stateName } from '../../src/proto/index.ts';

/** The brief status that a renderer with this whole status has. */
export function briefOf({ resources, ...rest }: RenderStatusResponse): BriefStatus {
  const notableFiles = resources.filter(
    ({ status }) => stateName(status) !== 'up_to_date' || status?.warnings.length !== 0,
  );
  return { ...rest, notableFiles, fileCount: resources.length };
}
