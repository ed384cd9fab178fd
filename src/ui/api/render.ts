import { type Finding, fails, findingsOfCheck } from '../../grading/index.ts';
import {
  type RenderPreviewResponse,
  type RenderReconcile,
  type RenderStatusResponse,
  type RenderTurnResponse,
  type RenderWhyResponse,
  type Status,
  Status_State,
} from '../../proto/generated/render.ts';
import { type State, stateName, TURN_SECRET_BYTES, Turn, type TurnCall } from '../../proto/index.ts';
import { toBase64 } from './bytes.ts';
import { decode } from './decode.ts';
import { call, type GatewayJson, hasCode, isUnanswered, RpcError, toEnum } from './gateway.ts';
import type { KeyWrite } from './kv.ts';

/** The status of the renderer on the host that serves this page. */
export async function fetchRenderStatus(): Promise<RenderStatusResponse> {
  const json = await call<RenderStatusResponse>('/render/status', { poll: true });
  return decode('RenderStatusResponse', json);
}

/** Only other hosts see a failure as pending while a newer change is tried. The serving host still lists it as a problem. */
export function withOwnStates(status: RenderStatusResponse): RenderStatusResponse {
  return { ...status, resources: status.resources.map(withOwnState), hooks: status.hooks.map(withOwnState) };
}

function withOwnState<Item extends { readonly status: Status | undefined }>(item: Item): Item {
  const { status } = item;
  return status?.triesNewerChange ? { ...item, status: { ...status, triesNewerChange: false } } : item;
}

/** Returns the state of a file, or that in which an attempt has left it. */
export function toState(status: { readonly state?: string | undefined } | undefined): State {
  return stateName({ state: toEnum(Status_State, status?.state) });
}

/** One entry of a file's history: an attempt to bring the file up to date, and its outcome. */
export type FileHistoryEntry = GatewayJson<RenderReconcile>;

/** The state, dependencies, last diff and history of a file, as `confetctl why` shows them. */
export type FileDetails = GatewayJson<RenderWhyResponse>;

/** Maximum number of entries in each list of a file's dependencies. */
const MAX_LISTED = 20;

/** Fetches the details of one of the serving host's files, without the lists of its dependencies. */
export function fetchFileDetails(dest: string): Promise<FileDetails> {
  return call<RenderWhyResponse>('/render/why', { dest, limit: 0 });
}

/** Like {@link fetchFileDetails}, and includes those lists, and the text of the file and of its templates. */
export function fetchFileWithTexts(dest: string): Promise<FileDetails> {
  return call<RenderWhyResponse>('/render/why', { dest, limit: MAX_LISTED, texts: true });
}

/** The findings for which `confetctl put --check` would refuse the change. */
export function refusalsOf(preview: RenderPreviewResponse): readonly Finding[] {
  return findingsOfCheck(preview).filter((finding) => fails(finding, 'check', { check: true }));
}

type ProposedWrites = readonly Pick<KeyWrite, 'key' | 'value'>[];

/** Longer than the serving host's own timeout for a preview. */
const PREVIEW_TIMEOUT_MS = 35_000;

/**
 * Fetches how the writes would change the serving host's files or, given a revision, how that revision did change them.
 */
export async function fetchPreview(writes: ProposedWrites, revision = 0): Promise<RenderPreviewResponse> {
  try {
    return await predict('/render/preview', writes, { revision }, PREVIEW_TIMEOUT_MS);
  } catch (error) {
    if (!hasCode(error, 'not_found')) throw error;
    throw new RpcError(
      'not_found',
      'This member has no templates to preview, because it runs with --no-render.',
    );
  }
}

/** A host runs one check at a time, for at most a minute, so this leaves time to wait for another one. */
const CHECK_TIMEOUT_MS = 125_000;

/** Like {@link fetchPreview}, but also runs the services' checks on the files that would change. `reveal` is `--reveal`. */
export function fetchCheck(writes: ProposedWrites, reveal: boolean, isForWrite: boolean) {
  return predict('/render/check', writes, { reveal, is_for_write: isForWrite }, CHECK_TIMEOUT_MS);
}

/** The turn in which writes are checked and saved. Its times are those of `performance.now()`. */
export function turnFor(writes: readonly Pick<KeyWrite, 'key'>[]): Turn {
  const secret = toBase64(String.fromCharCode(...crypto.getRandomValues(new Uint8Array(TURN_SECRET_BYTES))));
  const send: TurnCall = async (action) => {
    const keys = action === 'take' ? writes.map(({ key }) => toBase64(key)) : [];
    const response = await call<RenderTurnResponse>(
      '/render/turn',
      { secret, keys, ends: action === 'end' },
      PREVIEW_TIMEOUT_MS,
    ).catch((error: unknown) => {
      if (isUnanswered(error)) throw error;
      return undefined;
    });
    return { isHeld: response?.is_held === true, isWaiting: response?.is_waiting === true };
  };
  return new Turn(send, {
    monotonicMs: () => performance.now(),
    schedule(delayMs, run) {
      const timer = setTimeout(run, delayMs);
      return { cancel: () => clearTimeout(timer) };
    },
  });
}

async function predict(path: string, writes: ProposedWrites, fields: object, timeoutMs: number) {
  const keys = writes.map(({ key, value }) => ({ key: toBase64(key), value: value && toBase64(value) }));
  return decode(
    'RenderPreviewResponse',
    await call<RenderPreviewResponse>(path, { keys, ...fields }, timeoutMs),
  );
}
