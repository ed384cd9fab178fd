import { type Change, inSubtree } from '../../backends/index.js';
import type { Outage } from '../core/lease-guard.js';
import { ReasonError } from '../core/reasons.js';
import type { Target } from '../target/target.js';
import type { PassContext } from './context.js';
import { setWarning } from './guard.js';

/** Adds the expired keys that the lease guard keeps for a file to those that its template sees. */
export function withRetainedKeys(target: Target, context: PassContext): PassContext {
  const retained = outagesOf(target, context).flatMap(({ pairs }) => pairs);
  if (retained.length === 0) return context;
  const mirror = context.mirror.clone();
  const changes = retained.map((pair): Change => ({ type: 'put', pair }));
  mirror.apply({ revision: mirror.revision, changes, committedAtMs: undefined });
  return { ...context, mirror };
}

/** Warns for as long as the template reads retained keys. Blocks the removal of a file whose item consists of them. */
export function reportRetainedKeys(target: Target, context: PassContext): void {
  const { absent, prefix, item } = target.resource;
  const isUsed = (key: string): boolean =>
    absent
      ? item !== undefined && inSubtree(prefix + item.key, key)
      : target.dependencies?.isAffectedBy(key) === true;
  const outages = outagesOf(target, context).filter(({ pairs }) => pairs.some(({ key }) => isUsed(key)));
  const keys = outages.map(({ directory }) => directory || '/');
  const count = new Set(outages.flatMap(({ pairs }) => pairs.map(({ key }) => key).filter(isUsed))).size;
  setWarning(
    target,
    'retained keys',
    count === 0 || absent ? undefined : { code: 'KeysRetained', keys, count },
    context,
  );
  if (count === 0 || !absent) return;
  target.heldByKeys = 'none';
  throw new ReasonError({ code: 'KeysMissing', kind: 'expired', keys });
}

function outagesOf({ resource }: Target, { retention }: PassContext): readonly Outage[] {
  return retention?.outages.filter(({ dests }) => dests.has(resource.dest)) ?? [];
}
