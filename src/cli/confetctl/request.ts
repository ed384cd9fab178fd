import { codeOf } from '../../base/errors.js';
import type { Method } from '../../client/connection.js';
import type { ResponseHeader } from '../../proto/generated/etcd_rpc.js';
import { failure } from '../exit-error.js';
import type { Message } from '../output/format.js';
import type { Invocation } from './command.js';

interface HeadedMethod<Request, Response> extends Method<Request, Response> {
  readonly responseSerialize: (response: Response) => Buffer;
}

/** Makes a call that changes something, and prints its response, which is only a header. */
export async function change<Request, Response extends { readonly header: ResponseHeader | undefined }>(
  invocation: Invocation,
  method: HeadedMethod<Request, Response>,
  request: Request,
  text: string,
): Promise<void> {
  const response = await invocation.call(method, request, 'write');
  await show(invocation, method, response, { text, fields: '' });
}

/** Prints the response of a method in the format of --write-out. */
export async function show<Request, Response extends { readonly header: ResponseHeader | undefined }>(
  invocation: Invocation,
  { responseSerialize }: HeadedMethod<Request, Response>,
  response: Response,
  parts: Pick<Message, 'text' | 'json' | 'fields'>,
): Promise<void> {
  const printer = await invocation.printer();
  const message = { ...parts, header: response.header, encoded: responseSerialize(response) };
  await invocation.print(printer.message(message));
}

/** Awaits a call that not every server has, and fails with the explanation if this one doesn't. */
export function ifImplemented<Response>(call: Promise<Response>, explanation: string): Promise<Response> {
  return call.catch((error: unknown) => {
    throw codeOf(error) === 'unimplemented' ? failure(explanation) : error;
  });
}
