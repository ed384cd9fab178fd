import type { Client } from '../../../client/index.ts';
import { codeOf } from '../../../lib/index.ts';
import { byteText, goQuote, printableLine } from '../../../lib/text/index.ts';
import type { ProposedKey } from '../../../proto/generated/render.ts';
import { failure } from '../../exit-error.ts';
import { REVEAL_UNKNOWN } from './reveal.ts';

/** Longer than a daemon takes to load and render edited templates. A renderer that hangs must not prevent the write. */
const MAX_TIMEOUT_MS = 15_000;
/** A short --timeout must not let an invalid value pass. */
const MIN_TIMEOUT_MS = 5_000;

/**
 * Fails if the templates of the endpoint's host reject a value of a change, or if the change would remove the last server
 * of an upstream or backend there. If the endpoint can't tell, for whatever reason, the change passes.
 */
export async function refuseInvalidValue(
  client: Pick<Client, 'renderValidate'>,
  keys: readonly ProposedKey[],
  timeoutMs: number,
  reveal = false,
  allowsInvalid = false,
): Promise<void> {
  const puts = keys.filter(({ value }) => value !== undefined);
  if (keys.length === 0) return;
  const response = await client
    .renderValidate(keys, Math.min(Math.max(timeoutMs, MIN_TIMEOUT_MS), MAX_TIMEOUT_MS), reveal)
    .catch((error: unknown) => {
      // A refusal of --reveal must not let an invalid value pass.
      if (reveal && codeOf(error) === 'permission_denied') throw error;
      return undefined;
    });
  if (response === undefined) return;
  const { mayReveal } = response;
  if (reveal && !mayReveal) throw failure(REVEAL_UNKNOWN);
  const invalid = allowsInvalid ? [] : response.rejections.filter(({ isLastServer }) => !isLastServer);
  // An invalid value may be why a list is empty.
  const rejections =
    invalid.length > 0 ? invalid : response.rejections.filter(({ isLastServer }) => isLastServer);
  if (rejections.length === 0) return;
  // All files of a for_each have the same template.
  const lines = new Set(
    rejections.map(({ template, key, problem }) => {
      // The error of a render names its template and its key itself.
      if (problem.includes(`${template}:`)) return printableLine(`    ${problem}`);
      const where = puts.length > 1 && key !== '' ? `${template}: ${goQuote(key)}` : template;
      return printableLine(`    ${where}: ${problem}`);
    }),
  );
  const advice = 'To store it anyway, add --check=false.';
  const subject = puts.length === 1 && puts[0] ? goQuote(byteText(puts[0].key)) : 'a value';
  const heading =
    invalid.length > 0 ? `${subject} would be invalid` : 'the change would leave requests without a server';
  throw failure([heading, ...lines, advice].join('\n'));
}
