import type { Client } from '../../../client/index.js';
import { byteText, goQuote, printableLine } from '../../../lib/text/index.js';
import { failure } from '../../exit-error.js';
import type { PlannedPut } from '../wait/change.js';

/** Longer than a daemon takes to load and render edited templates. A renderer that hangs must not prevent the write. */
const MAX_TIMEOUT_MS = 15_000;
/** A short --timeout must not let an invalid value pass. */
const MIN_TIMEOUT_MS = 5_000;

/** Fails if the templates of the endpoint's host reject a value. If the server can't tell, for whatever reason, it passes. */
export async function refuseInvalidValue(
  client: Pick<Client, 'renderValidate'>,
  put: PlannedPut,
  timeoutMs: number,
): Promise<void> {
  const rejections = await client
    .renderValidate(put.key, put.value, Math.min(Math.max(timeoutMs, MIN_TIMEOUT_MS), MAX_TIMEOUT_MS))
    .catch(() => []);
  if (rejections.length === 0) return;
  // All files of a for_each have the same template.
  const lines = new Set(
    rejections.map(({ template, problem }) => printableLine(`    ${template}: ${problem}`)),
  );
  const advice = 'To store it anyway, add --check=false.';
  throw failure([`${goQuote(byteText(put.key))} would be invalid`, ...lines, advice].join('\n'));
}
