// The problems of `for_each` items in `confetd validate`. All items share one template, so a position doesn't identify them.

import { groupsOf } from '../../lib/index.js';
import { goQuote, plural, truncatedList, withoutVolatile } from '../../lib/text/index.js';
import type { Problem, Resource } from '../confdir/index.js';
import { itemKeyOf } from '../desired/index.js';

/** Of the items with equal problems, so many get a line each, and so many more are named. */
const MAX_LINES = 3;
const MAX_NAMED = 10;

export interface ItemProblem extends Problem {
  /** `fingerprint` is equal for problems that differ only in their item. */
  readonly item?: { readonly key: string; readonly fingerprint: string };
}

/** Adds the key and the destination of an item to its problem. The problem of any other file stays as it is. */
export function namingItem(problem: Problem, resource: Resource): ItemProblem {
  const key = itemKeyOf(resource);
  if (key === undefined) return problem;
  const { dest } = resource;
  const { message } = problem;
  const general = withoutVolatile(message).replaceAll(dest, '').replaceAll(key, '');
  return {
    ...problem,
    message: `item ${goQuote(key)}, ${message.startsWith(dest) ? message : `${dest}: ${message}`}`,
    item: { key, fingerprint: JSON.stringify({ ...problem, message: general }) },
  };
}

/** Keeps the first few of equal problems, and replaces the others with one that counts them. */
export function abridgeItems(problems: readonly ItemProblem[]): readonly Problem[] {
  const groups = groupsOf(problems, (problem) => problem.item?.fingerprint ?? problem);
  return groups.flatMap((group) => {
    const next = group[MAX_LINES];
    if (next === undefined) return group;
    const keys = group.slice(MAX_LINES).map(({ item }) => goQuote(item?.key ?? ''));
    const message = `the same for ${plural(keys.length, 'more item')}: ${truncatedList(keys, MAX_NAMED)} (--output json lists all)`;
    return [...group.slice(0, MAX_LINES), { ...next, message }];
  });
}
