import type { Resource } from '../../../../../src/render/confdir/types.ts';
import { Rig, resource, sourceOf } from './rig.ts';
import { SPEC } from './simulated-service.ts';

export const WEB: Partial<Resource> = { service: SPEC };

/** Two files of one service, made from /a and /b. */
export async function started(
  options: ConstructorParameters<typeof Rig>[0] = {},
  more: Partial<Resource> = {},
): Promise<Rig> {
  const rig = new Rig({ source: sourceOf({ '/a': '1', '/b': '1' }), ...options });
  rig.template('x', '$/a').template('y', '$/b');
  return rig.start(...pair(more));
}

export function pair(more: Partial<Resource> = {}): readonly Resource[] {
  return [resource('x', { ...WEB, ...more }), resource('y', { ...WEB, ...more })];
}

export const both = (rig: Rig): unknown => [rig.out('x'), rig.out('y')];
