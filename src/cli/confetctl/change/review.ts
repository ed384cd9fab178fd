// The review of a change before it is written: shows the keys, and has a host check its files with them.

import { mayReadElsewhere } from '../../../fleet/index.ts';
import { type Finding, findingsOfCheck, type Strictness } from '../../../grading/index.ts';
import { TEMPLATES_DIRECTORY } from '../../../lib/index.ts';
import type { Compare } from '../../../proto/generated/etcd_rpc.ts';
import type { ProposedKey, RenderPreviewResponse } from '../../../proto/generated/render.ts';
import { colorsOf } from '../../output/colors.ts';
import { formatElapsed } from '../../progress.ts';
import type { Invocation } from '../invocation/command.ts';
import type { Report } from '../invocation/report.ts';
import { maskedSubtrees, masking, readHostResources } from '../keys/masking.ts';
import type { PlannedKeyChange } from '../keys/plan.ts';
import { enforceContract } from '../wait/judge.ts';
import { withoutValues } from './masked-check.ts';
import {
  type CheckOutcome,
  changesJson,
  changesText,
  checkJson,
  checkText,
  type SkippedCheck,
  templateName,
} from './review-output.ts';

export const DISABLED: SkippedCheck = { type: 'disabled', reason: '--check is false' };

export interface Proposal {
  readonly changes: readonly PlannedKeyChange[];
  /** What must still hold at the write, so that it does what was reviewed. */
  readonly conditions?: readonly Compare[];
  /** The directory of the set of templates that the changes deploy, all of which must compile afterwards. */
  readonly templateDirectory?: Buffer | undefined;
  /** Why no check is run, if none is. */
  readonly skipped?: SkippedCheck | undefined;
  /** How to write the keys in spite of a failure; follows "or" in the error. */
  readonly bypass?: string;
  /** Warnings about the changes by hand that the changes would undo. */
  readonly repairs?: readonly string[];
  /** Printed on standard error if the changes pass. */
  readonly warning?: string | undefined;
}

/** Reports the changes and the results of the checks, and fails if what they find is a failure. */
export async function review(
  invocation: Invocation,
  report: Report,
  proposal: Proposal,
  checkFiles: (keys: readonly ProposedKey[]) => Promise<CheckOutcome>,
  strictness: Strictness,
  reveal = false,
): Promise<void> {
  const { changes, skipped, bypass = 'skip the checks with --check=false', repairs = [], warning } = proposal;
  const keys: ProposedKey[] = changes.map(({ key, value }) => ({ key, value }));
  if (proposal.templateDirectory) keys.push({ key: proposal.templateDirectory, value: undefined });
  const client = await invocation.client();
  const hosts = await readHostResources(client);
  const progress = invocation.progress();
  if (skipped === undefined)
    progress.show((elapsedMs) => `checking the files for ${formatElapsed(elapsedMs)}`);
  const outcome = skipped ?? (await checkFiles(keys).finally(() => progress.done()));
  const files = outcome.type === 'checked' ? outcome.response.files : [];
  // A file that the changes would create isn't in the status of its host yet.
  const sensitive = [
    ...(await maskedSubtrees(client, hosts)),
    ...files.flatMap((file) => (file.sensitive ? (file.keys?.masked ?? file.subtrees) : [])),
  ];
  const isMasked = reveal ? () => false : masking(sensitive);
  const colors = colorsOf(invocation.deps);
  // The text of a masked template doesn't hide the files of its set.
  const masked = changes.filter(
    ({ key, before, value }) => !templateName(key) && isMasked(key, before?.value, value),
  );
  const asShown = (response: RenderPreviewResponse) => ({
    ...response,
    files: files.map((file) => withoutValues(file, masked)),
    unreadKeys: response.unreadKeys.filter(
      (name) => !name.startsWith(TEMPLATES_DIRECTORY) && !mayReadElsewhere(hosts ?? [], response.host, name),
    ),
  });
  const shown = outcome.type === 'checked' ? { ...outcome, response: asShown(outcome.response) } : outcome;
  const text = changesText(changes, isMasked, colors) + checkText(shown, colors);
  await report(colors.isColorSupported ? Buffer.from(text) : text, {
    keys: changesJson(changes, isMasked),
    check: checkJson(shown),
  });
  for (const repair of repairs) await invocation.deps.stderr(repair);
  const where = outcome.type === 'checked' ? ` on ${outcome.response.host}` : '';
  enforceContract(findingsOf(shown), strictness, (clause, finding) => {
    if (finding === 'skipped') return `nothing was written, because ${clause}${where}: correct the value`;
    if (finding === 'edited')
      return `nothing was written, because ${clause}${where}: move the edit into the template, or omit --strict to overwrite it`;
    const faulty = keys.some(({ key }) => templateName(key)) ? 'templates or keys' : 'keys';
    const advice =
      finding === 'unchecked' || finding === 'warned' ? 'see why above' : `correct the ${faulty}`;
    return `nothing was written, because ${clause}${where}: ${advice}, or ${bypass}`;
  });
  enforceContract(
    repairs.length > 0 ? ['edited'] : [],
    strictness,
    (clause) =>
      `nothing was written, because ${clause}: to keep it, make the same change in your files; to undo it, omit --strict`,
  );
  if (warning !== undefined) await invocation.deps.stderr(warning);
}

function findingsOf(outcome: CheckOutcome): readonly Finding[] {
  if (outcome.type !== 'checked') return outcome.type === 'unavailable' ? ['unchecked'] : [];
  const findings = findingsOfCheck(outcome.response);
  return outcome.response.unreadKeys.length > 0 ? [...findings, 'unread'] : findings;
}
