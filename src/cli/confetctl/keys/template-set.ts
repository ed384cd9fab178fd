// The templates of a checkout, as the keys of a set.

import type { Client } from '../../../client/index.ts';
import { messageOf, TEMPLATES_DIRECTORY } from '../../../lib/index.ts';
import { sleep } from '../../../lib/io/index.ts';
import { byteText, goQuote } from '../../../lib/text/index.ts';
import { failure } from '../../exit-error.ts';
import { badArguments, type Invocation } from '../invocation/command.ts';
import { explainPrefixDenial, rangesUnder, type TransactionLimits } from './bulk.ts';
import { type Plan, planChanges } from './plan.ts';

const POLL_MS = 250;

export interface TemplateSet {
  readonly name: string;
  /** The directory of its keys, without the last slash. */
  readonly root: string;
  /** By key. */
  readonly texts: ReadonlyMap<string, string>;
}

export async function readTemplateSet(
  { deps }: Invocation,
  confdir: string,
  name: string,
): Promise<TemplateSet> {
  if (!/^\w[\w.-]*$/.test(name))
    throw badArguments(`--template-set ${goQuote(name)}: expected one segment of a path, such as prod`);
  const files = await deps.readTemplates(confdir).catch((error: unknown) => {
    throw failure(`--template-set: ${messageOf(error)}`);
  });
  const root = TEMPLATES_DIRECTORY + name;
  return {
    name,
    root,
    texts: new Map([...files].map(([path, text]) => [`${root}/${path}`, byteText(text)])),
  };
}

/** The changes that make the stored set equal to the checkout's. */
export function planTemplates(
  client: Client,
  { root, texts }: TemplateSet,
  limits: TransactionLimits,
): Promise<Plan> {
  return planChanges(client, texts, rangesUnder(`${root}/`), limits).catch((error: unknown) => {
    throw explainPrefixDenial(`${root}/`, error);
  });
}

/** Repeats a comparison until it finds no difference, or the time is up. Returns the last differences. */
export async function awaitEqual(
  { deps: { clock } }: Invocation,
  timeoutMs: number,
  compare: () => Promise<readonly string[]>,
): Promise<readonly string[]> {
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  for (;;) {
    const differences = await compare();
    if (differences.length === 0 || clock.monotonicMs() >= deadlineMs) return differences;
    await sleep(clock, POLL_MS);
  }
}
