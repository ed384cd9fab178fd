import type { ChangeMessage } from '../../../client/index.ts';
import { flag } from '../../../lib/flags/index.ts';
import { changeMessageProblem, MAX_CHANGE_MESSAGE_BYTES, MESSAGE_NOT_KEPT } from '../../../lib/index.ts';
import { badArguments, type Invocation } from '../invocation/command.ts';

/** For the commands that change keys. */
export const MESSAGE_FLAG = {
  message: flag.string(
    `why, in up to ${MAX_CHANGE_MESSAGE_BYTES} bytes; whoever sees the change sees this text too`,
  ),
};

/**
 * Validates the value of --message, and returns it for `Client.withMessage`. If the store doesn't keep the message, the
 * user is warned once. The `mark` follows the text.
 */
export function changeMessage({ deps }: Invocation, text: string, mark = ''): ChangeMessage | undefined {
  const problem = changeMessageProblem(text);
  if (problem !== undefined) throw badArguments(`--message: ${problem}`);
  if (text === '') return mark === '' ? undefined : { text: mark, onNotKept: async () => {} };
  let warning: Promise<void> | undefined;
  return { text: text + mark, onNotKept: () => (warning ??= deps.stderr(`warning: ${MESSAGE_NOT_KEPT}\n`)) };
}
