// Sends `retry`, `accept` and `resume` to hosts, and returns what each has answered.

import {
  answerPrefix,
  applyControl,
  type Control,
  ControlAnswerSchema,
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
import { decodeUtf8, encodeUtf8, toBase64 } from './bytes.ts';
import { decode } from './decode.ts';
import { call, GRPC_CODE, RpcError } from './gateway.ts';
import { readRanges, txn } from './kv.ts';
import { fetchRenderStatus } from './render.ts';

/** `confetctl ACTION DEST --hosts HOSTS`. `dest` is undefined for all files and hooks. */
export interface HostControl {
  readonly action: Control['action'];
  readonly dest: string | undefined;
  readonly hosts: readonly string[];
}

export interface HostAnswer {
  readonly host: string;
  readonly control: HostControl;
  /** Undefined if the host hasn't answered in time. */
  readonly answer: FleetAnswer<'control'> | undefined;
}

const TIMEOUT_MS = 20_000;
const POLL_INTERVAL_MS = 300;
/** The requests expire even if the tab is closed, so that a host that returns much later doesn't carry them out. */
const LEASE_SECONDS = 30;

/** Calls the host that serves the page, which needs no permission for the store's requests. */
export async function controlServingHost(controls: readonly HostControl[]): Promise<readonly HostAnswer[]> {
  const status = { ...(await fetchRenderStatus()), hidden: 0, hiddenHooks: 0 };
  const answers: HostAnswer[] = [];
  for (const control of controls) {
    const answer = await applyControl(toControl(control), status, {
      pause: async (dest = '', forMs) => ({
        keptIn: (await call<RenderPauseResponse>('/render/pause', { dest, for_ms: forMs })).kept_in ?? '',
      }),
      resume: (dest = '') => call('/render/resume', { dest }),
      retry: async (dest = '') => (await call<RenderRetryResponse>('/render/retry', { dest })).dests ?? [],
      accept: async (dest = '') =>
        decode('RenderAcceptResponse', await call<RenderAcceptResponse>('/render/accept', { dest })),
    });
    answers.push(...control.hosts.map((host) => ({ host, control, answer })));
  }
  return answers;
}

/** Reaches any of the `known` hosts through the store, as `--hosts` does. `version` is that of the serving host. */
export async function controlHosts(
  controls: readonly HostControl[],
  known: readonly Host[],
  version = '',
): Promise<readonly HostAnswer[]> {
  const asked = known.filter(({ name }) => controls.some(({ hosts }) => hosts.includes(name)));
  const mismatch = describeMismatch(asked, `this page's confetd ${version}`.trimEnd());
  if (mismatch !== undefined) throw new RpcError(GRPC_CODE.cancelled, mismatch);
  const { ID: lease = '0' } = await call<LeaseGrantResponse>('/lease/grant', { TTL: LEASE_SECONDS });
  const deadlineMs = performance.now() + TIMEOUT_MS;
  const requests: OpenRequest[] = [];
  try {
    // Answers are filed under the revision of their request, so each request needs a transaction of its own.
    for (const [index, control] of controls.entries()) {
      const { hosts } = control;
      const key = toBase64(`${scopePrefix('control', SHARED_SCOPE)}${BigInt(lease).toString(16)}-${index}`);
      const value = toBase64(encodeUtf8(JSON.stringify({ ...toControl(control), hosts: patternFor(hosts) })));
      const { revision } = await txn({ success: [{ request_put: { key, value, lease } }] });
      requests.push({ key, control, prefix: answerPrefix(revision) });
    }
    for (;;) {
      await new Promise((resolve) => setTimeout(resolve, POLL_INTERVAL_MS));
      const answers = await readAnswers(requests, lease);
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
  readonly control: HostControl;
  /** Where the hosts write their answers. */
  readonly prefix: string;
}

async function readAnswers(requests: readonly OpenRequest[], lease: string): Promise<readonly HostAnswer[]> {
  const ranges = await readRanges(requests.map(({ prefix }) => ({ key: prefix, end: prefixEnd(prefix) })));
  const pairs = new Map(ranges.flatMap((range) => range.pairs).map((pair) => [pair.key, pair]));
  return requests.flatMap(({ control, prefix }) =>
    control.hosts.map((host) => {
      const pair = pairs.get(encodeUtf8(prefix + host));
      if (pair?.lease !== lease) return { host, control, answer: undefined };
      const answer = parseRecord(ControlAnswerSchema, { ...pair, value: decodeUtf8(pair.value) ?? '' });
      return { host, control, answer: answer instanceof IgnoredRecord ? undefined : answer };
    }),
  );
}

function toControl({ action, dest }: HostControl): Control {
  return { action, ...(dest !== undefined && { target: { argument: dest, path: dest } }) };
}
