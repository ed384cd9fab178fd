import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Expectation, isMet } from './clients.ts';
import type { Check } from './host.ts';

/** The load balancer gives this answer. */
export function answers(expectation: Expectation): Check {
  return async ({ port }) => ((await isMet(port, expectation)) ? undefined : expectation.harm);
}

export function contains(file: string, text: string, harm: string): Check {
  return ({ directory }) => {
    const path = join(directory, file);
    return existsSync(path) && readFileSync(path, 'utf8').includes(text) ? undefined : harm;
  };
}

/** The directory has exactly these files. */
export function lists(name: string, files: readonly string[], harm: string): Check {
  return ({ directory }) => {
    const path = join(directory, name);
    const found = existsSync(path) ? readdirSync(path) : [];
    return found.sort().join() === [...files].sort().join() ? undefined : harm;
  };
}
