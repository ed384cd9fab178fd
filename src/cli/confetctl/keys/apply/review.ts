// What `apply` and `put --check` do before they write: show the changes, and have a host check its files with them.

import type { Client } from '../../../../client/index.js';
import { codeOf, messageOf } from '../../../../lib/index.js';
import { byteText, humanBytes, plural } from '../../../../lib/text/index.js';
import {
  FileCheck_Result,
  type PreviewedFile,
  PreviewedFile_Effect,
  type RenderPreviewResponse,
} from '../../../../proto/generated/render.js';
import { inSubtrees } from '../../../../render/backends/index.js';
import { failure } from '../../../exit-error.js';
import { formatElapsed } from '../../../progress.js';
import type { Invocation } from '../../command.js';
import { parseHostReports, RESERVED_RANGE } from '../../hosts/reports.js';
import type { Report } from '../../report.js';
import type { KeyChange } from './plan.js';
import { type CheckOutcome, changesJson, changesText, checkJson, checkText } from './review-output.js';

/** An upper bound for what a request needs for each proposed key, besides the key and its value. */
const KEY_OVERHEAD_BYTES = 12;

/**
 * Reports the changes and the results of the checks, and fails if a check or a template fails. With a `skipReason`, no
 * check is run.
 */
export async function review(
  invocation: Invocation,
  report: Report,
  changes: readonly KeyChange[],
  skipReason?: string,
): Promise<void> {
  const client = await invocation.client();
  const outcome: CheckOutcome =
    skipReason === undefined ? await check(invocation, changes) : { type: 'skipped', reason: skipReason };
  const files = outcome.type === 'checked' ? outcome.response.files : [];
  // A file that the changes would create isn't in the status of its host yet.
  const sensitive = [
    ...(await sensitiveSubtrees(client)),
    ...files.flatMap((file) => (file.sensitive ? file.subtrees : [])),
  ];
  const isMasked = (key: Buffer): boolean => inSubtrees(sensitive, byteText(key));
  await report(changesText(changes, isMasked) + checkText(outcome), {
    keys: changesJson(changes, isMasked),
    check: checkJson(outcome),
  });
  if (outcome.type === 'checked') rejectFailures(outcome.response);
}

/**
 * Says why the changes are too large for a check, if they are. A part of them would give files that no host is meant
 * to keep.
 */
export function tooLargeToCheck(changes: readonly KeyChange[], maxBytes: number): string | undefined {
  const bytes = changes.reduce(
    (sum, { key, value }) => sum + key.length + (value?.length ?? 0) + KEY_OVERHEAD_BYTES,
    0,
  );
  if (bytes <= maxBytes) return undefined;
  return `the changes have ${humanBytes(bytes)}, and a check is one request of at most ${humanBytes(maxBytes)} (--max-request-bytes)`;
}

async function check(invocation: Invocation, changes: readonly KeyChange[]): Promise<CheckOutcome> {
  const client = await invocation.client();
  const keys = changes.map(({ key, value }) => ({ key, value }));
  const progress = invocation.progress();
  progress.show((elapsedMs) => `checking the files for ${formatElapsed(elapsedMs)}`);
  try {
    return { type: 'checked', response: await client.renderCheck(keys) };
  } catch (error) {
    if (codeOf(error) === 'unimplemented') return { type: 'skipped', reason: NO_FILES };
    throw failure(`nothing was written, because the files could not be checked: ${messageOf(error)}`);
  } finally {
    progress.done();
  }
}

const NO_FILES = 'this server renders no files; to check them, use the endpoint of a host that does';

/** Returns the keys that a sensitive file or hook of any host may read; `''`, every key, if that is unknown. */
async function sensitiveSubtrees(client: Client): Promise<readonly string[]> {
  const [local, reports] = await Promise.all([
    client.renderStatus().catch(undefinedFor('unimplemented')),
    client.range(RESERVED_RANGE).catch(undefinedFor('permission_denied')),
  ]);
  if (reports === undefined && (local === undefined || (await client.memberList()).members.length > 1))
    return [''];
  const reported = parseHostReports(reports?.kvs ?? []).flatMap(({ report }) => report?.sensitive ?? []);
  return [...new Set([...(local?.sensitiveSubtrees ?? []), ...reported])];
}

function undefinedFor(code: 'unimplemented' | 'permission_denied'): (error: unknown) => undefined {
  return (error) => {
    if (codeOf(error) !== code) throw error;
    return undefined;
  };
}

function rejectFailures({ files, errors, host }: RenderPreviewResponse): void {
  const count = files.filter(hasFailed).length + errors.length;
  if (count > 0)
    throw failure(
      `nothing was written, because ${plural(count, 'file')} would fail on ${host}: correct the keys, or skip the checks with --check=false`,
    );
}

function hasFailed({ effect, check }: PreviewedFile): boolean {
  return effect === PreviewedFile_Effect.FAILED || check?.result === FileCheck_Result.FAILED;
}
