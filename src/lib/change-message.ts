// The message of a change, which a client sends with a write to say why it is made.

import { attempt } from './attempt.ts';
import { ConfetdError } from './errors.ts';

/** The metadata, or HTTP header, that has the message of a write, percent-encoded. */
export const MESSAGE_HEADER = 'confetd-message';

/** The limit for a message, in UTF-8. */
export const MAX_CHANGE_MESSAGE_BYTES = 1_024;

/** What to tell the user if the response to a write with a message lacks `messageKept`. */
export const MESSAGE_NOT_KEPT =
  'the message was not stored, because the store is an etcd, or a member may run an older confetd';

/**
 * Ends the message of each revision that `apply` writes from a file, which tells it from a change by hand. It is a hair
 * space, which a member that doesn't know the mark stores like any text, and doesn't show.
 */
export const APPLY_MARK = '\u200a';

/** The author's own words in a stored message; undefined if there are none. */
export function withoutApplyMark(message: string | undefined): string | undefined {
  return message?.endsWith(APPLY_MARK) ? message.slice(0, -APPLY_MARK.length) || undefined : message;
}

/** Says why a message would be refused; undefined if it is valid. */
export function changeMessageProblem(message: string): string | undefined {
  const bytes = new TextEncoder().encode(withoutApplyMark(message)).length;
  if (bytes > MAX_CHANGE_MESSAGE_BYTES)
    return `the message has ${bytes} bytes, but the limit is ${MAX_CHANGE_MESSAGE_BYTES}: shorten it`;
  // Hooks may get the message in a variable, which can't hold that character.
  return message.includes('\0') ? 'the message contains a NUL character: remove it' : undefined;
}

/** The headers that attach a message to a write; none for an empty message. */
export function changeMessageHeaders(message: string): Record<string, string> {
  // encodeURIComponent would throw at half of a surrogate pair.
  return message === ''
    ? {}
    : { [MESSAGE_HEADER]: encodeURIComponent(message.replace(/\p{Cs}/gu, '\ufffd')) };
}

/**
 * Decodes the value of {@link MESSAGE_HEADER}.
 *
 * @throws `invalid_argument` if it isn't a valid message.
 */
export function parseChangeMessage(header: string): string {
  const message = percentDecode(header);
  const problem =
    message === undefined ? 'the message must be percent-encoded UTF-8' : changeMessageProblem(message);
  if (message !== undefined && problem === undefined) return message;
  throw new ConfetdError('invalid_argument', `confetd: header ${MESSAGE_HEADER}: ${problem}`);
}

/** Unencoded bytes beyond ASCII count as malformed, because Node.js has read them as Latin-1. */
function percentDecode(text: string): string | undefined {
  return /^[ -~]*$/.test(text) ? attempt(() => decodeURIComponent(text)) : undefined;
}
