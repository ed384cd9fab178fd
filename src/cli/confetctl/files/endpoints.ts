// A client sends each request to any one of its endpoints, but every endpoint has its own files. So the commands
// that concern files ask each endpoint separately.

import type { Client } from '../../../client/index.ts';
import { codeOf, messageOf } from '../../../lib/index.ts';
import { type GoJsonObject, printableLine } from '../../../lib/text/index.ts';
import type { RenderStatusResponse } from '../../../proto/generated/render.ts';
import { failure, NoRendererError } from '../../exit-error.ts';
import { type Paint, painted } from '../../output/colors.ts';
import { fieldLine } from '../../output/fields.ts';
import { jsonLine } from '../../output/json-line.ts';
import { goQuote } from '../../output/text.ts';
import type { Invocation } from '../invocation/command.ts';
import { type ConnectionContext, daemonConnection } from '../invocation/suggestions.ts';
import { callRenderer } from './renderer.ts';

/** A daemon whose status has just been read. */
export interface AskedDaemon {
  readonly client: Client;
  readonly status: RenderStatusResponse;
  readonly connection: ConnectionContext;
}

/** `host` is the daemon's name, or '' if the endpoint hasn't told it. */
export type EndpointResult<Value> = { readonly endpoint: string; readonly host: string } & (
  | { readonly is: 'done'; readonly value: Value }
  /** `absent`: the endpoint renders no files, or not the one in question. */
  | { readonly is: 'absent' | 'failed'; readonly error: unknown }
);

/** Runs a task for all endpoints at the same time. Rejects if none renders files, or if the only one can't be asked. */
export async function askEndpoints<Value>(
  invocation: Invocation,
  task: (daemon: AskedDaemon) => Promise<Value>,
): Promise<readonly EndpointResult<Value>[]> {
  const endpoints = [...new Set(invocation.globals.endpoints)];
  const run = async (
    endpoint: string,
    client: Client,
    status: RenderStatusResponse,
  ): Promise<EndpointResult<Value>> => {
    const { host } = status;
    const connection = daemonConnection(invocation, endpoint, status);
    try {
      return { endpoint, host, is: 'done', value: await task({ client, status, connection }) };
    } catch (error) {
      return { endpoint, host, is: codeOf(error) === 'not_found' ? 'absent' : 'failed', error };
    }
  };
  if (endpoints.length <= 1) {
    const client = await invocation.client();
    return [await run(endpoints.join(), client, await callRenderer(client.renderStatus()))];
  }
  const results = await Promise.all(
    endpoints.map(async (endpoint): Promise<EndpointResult<Value>> => {
      const client = await invocation.createClient([endpoint]);
      try {
        return await run(endpoint, client, await client.renderStatus());
      } catch (error) {
        if (codeOf(error) !== 'unimplemented') return { endpoint, host: '', is: 'failed', error };
        return { endpoint, host: '', is: 'absent', error: new NoRendererError() };
      }
    }),
  );
  if (results.every((result) => result.is === 'absent' && result.error instanceof NoRendererError))
    throw new NoRendererError('none of these servers renders files');
  return results;
}

/** What a command shows for one host. */
export interface Section {
  /** Text that precedes the name of the host. */
  readonly preface?: string;
  /** An object with `-w json`, and otherwise text. */
  readonly output: string | GoJsonObject;
  /** Colors the text on a terminal. */
  readonly paint?: Paint | undefined;
  /** Called after the output is printed. Throws if the command fails because of this host. */
  readonly check?: () => void | Promise<void>;
}

/** Prints a section for each endpoint, under the name of its host. With several endpoints, the JSON is an array. */
export async function printSections(
  invocation: Invocation,
  results: readonly EndpointResult<Section>[],
): Promise<void> {
  const format = invocation.globals['write-out'];
  const isSeveral = results.length > 1;
  if (format === 'json' && isSeveral) await invocation.print(jsonLine(results.map(resultJson)));
  let hasFailed = results.some(({ is }) => is === 'failed') || results.every(({ is }) => is === 'absent');
  for (const [index, result] of results.entries()) {
    if (format !== 'json') {
      const text = (index > 0 ? '\n' : '') + resultText(result, invocation, isSeveral);
      const paint = result.is === 'done' ? result.value.paint : undefined;
      await invocation.print(painted(text, paint, invocation.deps));
    } else if (!isSeveral && result.is === 'done') await invocation.print(jsonLine(resultJson(result)));
    try {
      if (result.is === 'done') await result.value.check?.();
      else if (!isSeveral) throw result.error;
    } catch (error) {
      if (!isSeveral) throw error;
      hasFailed = true;
      if (messageOf(error) !== '')
        await invocation.deps.stderr(`Error: ${result.host}: ${messageOf(error)}\n`);
    }
  }
  if (hasFailed) throw failure();
}

function resultText(
  result: EndpointResult<Section>,
  { globals, endpointsGiven }: Invocation,
  isSeveral: boolean,
): string {
  const { host, endpoint } = result;
  const format = globals['write-out'];
  // The endpoint goes without saying if it is the only one given, or the socket of this host's daemon.
  const isObvious = endpointsGiven ? globals.endpoints.length === 1 : endpoint.startsWith('unix://');
  const title = [host && `host ${host}`, isSeveral || (host !== '' && !isObvious) ? endpoint : '']
    .filter((part) => part !== '')
    .join(' at ');
  const heading =
    format === 'fields' ? fieldLine('Host', goQuote(host || endpoint)) : title && `${printableLine(title)}\n`;
  if (result.is !== 'done') return isSeveral ? `${heading}${messageOf(result.error)}\n` : heading;
  const { preface = '', output } = result.value;
  return preface + heading + (typeof output === 'string' ? output : '');
}

function resultJson(result: EndpointResult<Section>): GoJsonObject {
  const fields = result.is === 'done' ? result.value.output : { error: messageOf(result.error) };
  return {
    host: result.host || undefined,
    endpoint: result.endpoint,
    ...(typeof fields === 'object' && fields),
  };
}
