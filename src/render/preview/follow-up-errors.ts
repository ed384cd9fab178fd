// A check that runs without one of its service's files blames a correct file, such as the line of haproxy.cfg that names a
// missing map. The file that can't be rendered has an error of its own, so such a result is no second error.

import { plural } from '../../lib/text/index.ts';
import type { ConfigProblem, Resource } from '../confdir/index.ts';
import type { CheckResult } from '../reconcile/index.ts';
import { describeCheck } from './checks.ts';

/** A file whose error is reported. If its settings have the error, only its destination is known. */
export type UnrenderedFile = Pick<Resource, 'dest'> &
  Partial<Pick<Resource, 'service' | 'groupName' | 'item'>>;

interface IndependentChecks {
  readonly checks: ReadonlyMap<string, CheckResult>;
  /** The destinations whose results were replaced. */
  readonly postponed: ReadonlySet<string>;
  /** One for each unrendered file that others wait for. */
  readonly notes: readonly ConfigProblem[];
}

/** Makes each of the `checked` files unchecked if its check may not have passed only for lack of an `unrendered` one. */
export function withoutFollowUpErrors(
  results: ReadonlyMap<string, CheckResult>,
  checked: readonly Resource[],
  unrendered: readonly UnrenderedFile[],
): IndependentChecks {
  const checks = new Map(results);
  const waiting = new Map<string, [Resource, ...Resource[]]>();
  for (const resource of checked) {
    const missing = findMissingFile(results.get(resource.dest), resource, unrendered)?.dest;
    if (missing === undefined) continue;
    const detail = `its check has run without ${missing}, which has an error`;
    checks.set(resource.dest, { result: 'unchecked', why: 'skipped', detail });
    const others = waiting.get(missing);
    if (others === undefined) waiting.set(missing, [resource]);
    else others.push(resource);
  }
  const notes = [...waiting].map(([missing, [{ dest, position }, ...others]]): ConfigProblem => {
    const subject =
      others.length === 0 ? `${dest} is` : `${dest} and ${plural(others.length, 'more file')} are`;
    const message = `${subject} unchecked until ${missing} can be rendered`;
    return { severity: 'warning', isExpected: true, ...position, message };
  });
  return { checks, postponed: new Set([...waiting.values()].flat().map(({ dest }) => dest)), notes };
}

function findMissingFile(
  check: CheckResult | undefined,
  { service, groupName, item }: Resource,
  unrendered: readonly UnrenderedFile[],
): UnrenderedFile | undefined {
  if (check === undefined || check.result === 'passed') return undefined;
  if (check.result === 'failed' ? check.missingProgram : !['unread', 'notIncluded'].includes(check.why))
    return undefined;
  const words = new Set(describeCheck(check).split(/[\s"'<>(),:[\]]+/));
  // The items of one `for_each`, such as the sites of tenants, don't need each other.
  const causes = (check.result === 'failed' && check.causes) || [{ item }];
  const isNeeded = (other: UnrenderedFile): boolean =>
    ((service !== undefined && other.service?.id === service.id) ||
      (groupName !== undefined && other.groupName === groupName)) &&
    (other.item === undefined || causes.some((cause) => cause.item?.of !== other.item?.of));
  return unrendered.find(({ dest }) => words.has(dest)) ?? unrendered.find(isNeeded);
}
