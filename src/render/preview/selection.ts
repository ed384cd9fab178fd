import { basename, resolve } from 'node:path';
import { ConfetdError } from '../../lib/index.ts';
import { filesNamed, truncatedList } from '../../lib/text/index.ts';
import type { Resource } from '../confdir/index.ts';

/** Maximum number of candidates that an error lists. */
const MAX_CANDIDATES = 20;

/**
 * Selects resources by destination (absolute, or relative to `cwd`) or by conf.d file (its path, its path below conf.d,
 * or the resource's name). Without selectors, all resources are selected. Fails with `usage` if a selector matches nothing.
 */
export function selectResources(
  selectors: readonly string[],
  resources: readonly Resource[],
  cwd: string,
): (resource: Resource) => boolean {
  if (selectors.length === 0) return () => true;
  const matches = (selector: string, resource: Resource): boolean => {
    const path = resolve(cwd, selector);
    return path === resolve(cwd, resource.position.file) || filesNamed([resource], selector, path).length > 0;
  };
  for (const selector of selectors) {
    if (resources.some((resource) => matches(selector, resource))) continue;
    const advice = /\.toml$/i.test(selector)
      ? ''
      : `\nIf it is a template, render it with environment variables like this: confetd render env --template ${selector}`;
    throw new ConfetdError(
      'usage',
      `${selector} is neither a destination nor a file of conf.d: ${describeCandidates(resources)}${advice}`,
    );
  }
  return (resource) => selectors.some((selector) => matches(selector, resource));
}

function describeCandidates(resources: readonly Resource[]): string {
  if (resources.length === 0) return 'there are no resources';
  const lines = resources.map(({ dest, position }) => `${dest} (${basename(position.file)})`);
  return `expected one of ${truncatedList(lines, MAX_CANDIDATES)}`;
}
