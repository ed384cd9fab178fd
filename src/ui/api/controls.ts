// Sends controls such as `retry`, and the question about a change, to hosts, and returns what each has answered.

import * as v from 'valibot';
import {
  answerPrefix,
  applyControl,
  type Control,
  ControlAnswerSchema,
  type Controls,
  describeMismatch,
  type FleetAnswer,
  type Host,
  IgnoredRecord,
  parseRecord,
  patternFor,
  SHARED_SCOPE,
  scopePrefix,
} from '../../fleet/index.ts';
import { prefixEnd } from '../../lib/index.ts';
import type { LeaseGrantResponse } from '../../proto/generated/etcd_rpc.ts';
import type {
  RenderAcceptResponse,
  RenderPauseResponse,
  RenderRetryResponse,
} from '../../proto/generated/render.ts';
import { STATES, stateText } from '../../proto/index.ts';
import { decodeUtf8, encodeUtf8, toBase64 } from './bytes.ts';
import { decode } from './decode.ts';
import { call, RpcError } from './gateway.ts';
import type { HostControl } from './host-control.ts';
import { readRanges, txn } from './kv.ts';
import { fetchRenderStatus } from './render.ts';
import { pageAuthor } from './session.ts';

export interface HostAnswer {
  readonly host: string;
  /** Undefined if the host hasn't answered in time. */
  readonly answer: FleetAnswer<'control'> | undefined;
}

const TIMEOUT_MS = 20_000;
const POLL_INTERVAL_MS = 300;
/** The requests expire even if the tab is closed, so that a host that returns much later doesn't carry them out. */
const LEASE_SECONDS = 30;

const SERVING_HOST: Controls = {
  pause: async (dest = '', forMs) => ({
    keptIn: (await call<RenderPauseResponse>('/render/pause', { dest, for_ms: forMs })).kept_in ?? '',
  }),
  resume: (dest = '') => call('/render/resume', { dest }),
  retry: async (dest = '') => (await call<RenderRetryResponse>('/render/retry', { dest })).dests ?? [],
  accept: async (dest = '') =>
    decode('RenderAcceptResponse', await call<RenderAcceptResponse>('/render/accept', { dest })),
};

const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

/** Calls the host that serves the page, which needs no permission for the store's requests. */
export async function controlServingHost(controls: readonly HostControl[]): Promise<readonly HostAnswer[]> {
  const status = { ...(await fetchRenderStatus()), hidden: 0, hiddenHooks: 0 };
  const answers: HostAnswer[] = [];
  for (const control of controls) {
    const answer = await applyControl(toControl(control), status, SERVING_HOST, (delayMs) =>
      sleep(delayMs).then(fetchRenderStatus),
    );
    answers.push(...control.hosts.map((host) => ({ host, answer })));
  }
  return answers;
}

/** Reaches any of the `known` hosts through the store, as `--hosts` does. */
export function controlHosts(controls: readonly HostControl[], known: KnownHosts) {
  const requests = controls.map((control) => ({ hosts: control.hosts, content: toControl(control) }));
  return ask(scopePrefix('control', SHARED_SCOPE), requests, ControlAnswerSchema, known);
}

/** The part of the answer to a wait that quotes nothing, in the form of the answer to a control. */
const WaitAnswerSchema = v.pipe(
  v.object({
    state: v.picklist(STATES),
    findings: v.optional(v.array(v.string()), []),
    unread: v.optional(v.unknown()),
  }),
  v.transform(({ state, findings, unread }): FleetAnswer<'control'> => {
    if (state !== 'up_to_date') return { state: 'failed', text: stateText(state) };
    if (unread === true) return { state: 'done', text: 'no file or hook reads these keys' };
    return {
      state: 'done',
      text: `applied${findings.length > 0 ? `, with a warning (${findings.join(', ')})` : ''}`,
    };
  }),
);

/** Asks the hosts whether they have applied a change, as `put --wait` does. `prefix` is where the user may ask that. */
export function askAboutChange(prefix: string, keys: readonly string[], revision: number, known: KnownHosts) {
  const hosts = known.hosts.flatMap(({ name, presence }) => (presence === 'running' ? name : []));
  const content = { revision, change: { keys, since: revision } };
  return ask(prefix, [{ hosts, content }], WaitAnswerSchema, known);
}

export interface KnownHosts {
  readonly hosts: readonly Host[];
  /** Of the serving host. */
  readonly version: string | undefined;
}

type AnswerSchema = v.GenericSchema<unknown, FleetAnswer<'control'>>;

async function ask(
  prefix: string,
  questions: readonly { readonly hosts: readonly string[]; readonly content: object }[],
  schema: AnswerSchema,
  { hosts: known, version = '' }: KnownHosts,
): Promise<readonly HostAnswer[]> {
  const asked = known.filter(({ name }) => questions.some(({ hosts }) => hosts.includes(name)));
  const mismatch = describeMismatch(asked, `this page's confetd ${version}`.trimEnd());
  if (mismatch !== undefined) throw new RpcError('cancelled', mismatch);
  const { ID: lease = '0' } = await call<LeaseGrantResponse>('/lease/grant', { TTL: LEASE_SECONDS });
  const deadlineMs = performance.now() + TIMEOUT_MS;
  const requests: OpenRequest[] = [];
  try {
    // Answers are filed under the revision of their request, so each request needs a transaction of its own.
    for (const [index, { hosts, content }] of questions.entries()) {
      const key = toBase64(`${prefix}${BigInt(lease).toString(16)}-${index}`);
      const value = toBase64(encodeUtf8(JSON.stringify({ ...content, hosts: patternFor(hosts) })));
      const { revision } = await txn({ success: [{ request_put: { key, value, lease } }] });
      requests.push({ key, hosts, prefix: answerPrefix(revision) });
    }
    for (;;) {
      await sleep(POLL_INTERVAL_MS);
      const answers = await readAnswers(requests, lease, schema);
      if (answers.every(({ answer }) => answer !== undefined) || performance.now() > deadlineMs)
        return answers;
    }
  } finally {
    // If the deletion fails, the lease removes the requests.
    await txn({ success: requests.map(({ key }) => ({ request_delete_range: { key } })) }).catch(() => {});
  }
}

interface OpenRequest {
  /** In base64. */
  readonly key: string;
  readonly hosts: readonly string[];
  /** Where the hosts write their answers. */
  readonly prefix: string;
}

async function readAnswers(requests: readonly OpenRequest[], lease: string, schema: AnswerSchema) {
  const ranges = await readRanges(requests.map(({ prefix }) => ({ key: prefix, end: prefixEnd(prefix) })));
  const pairs = new Map(ranges.flatMap((range) => range.pairs).map((pair) => [pair.key, pair]));
  return requests.flatMap(({ hosts, prefix }) =>
    hosts.map((host) => {
      const pair = pairs.get(encodeUtf8(prefix + host));
      if (pair?.lease !== lease) return { host, answer: undefined };
      const answer = parseRecord(schema, { ...pair, value: decodeUtf8(pair.value) ?? '' });
      return { host, answer: answer instanceof IgnoredRecord ? undefined : answer };
    }),
  );
}

function toControl({ action, dest }: HostControl): Control {
  const target = dest !== undefined && { target: { argument: dest, path: dest } };
  return { action, ...target, by: pageAuthor(), awaitsResult: true };
}
