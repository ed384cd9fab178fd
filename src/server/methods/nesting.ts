import { ConfetdError, messageOf } from '../../lib/index.ts';

/**
 * The generated decoders stop at 100 levels of messages, and each level of transactions takes two. The limit leaves space
 * for the log entry around a request, because a member can't go on after an entry that it can't decode.
 */
export const MAX_TXN_DEPTH = 49;

export function nestedTooDeeply(): ConfetdError {
  return new ConfetdError(
    'invalid_argument',
    `transactions are nested more than ${MAX_TXN_DEPTH} levels deep: use fewer levels`,
  );
}

/** Decodes a request. Only transactions can contain themselves, so no other request reaches the decoder's limit. */
export function deserializeRequest<Request>(
  method: { requestDeserialize(message: Buffer): Request },
  message: Buffer,
): Request {
  try {
    return method.requestDeserialize(message);
  } catch (error) {
    throw messageOf(error).includes('recursion limit') ? nestedTooDeeply() : error;
  }
}
