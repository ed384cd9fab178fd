import type * as render from '../../proto/generated/render.js';
import { toBase64 } from '../model/bytes.js';
import { call, type Json } from './gateway.js';
import type { KeyWrite } from './write.js';

/** A file that would change, or that couldn't be rendered. */
export type PreviewedFile = Json<render.PreviewedFile>;

export type Preview = Json<render.RenderPreviewResponse>;

/** More than the serving host takes before it gives up. */
const TIMEOUT_MS = 35_000;

/** Asks the serving host how its files would change; with a revision, how they have changed with it. */
export function previewOf(writes: readonly Omit<KeyWrite, 'known'>[], revision = 0): Promise<Preview> {
  const keys = writes.map(({ key, value }) => ({ key: toBase64(key), value: value && toBase64(value) }));
  return call<render.RenderPreviewResponse>('/render/preview', { keys, revision }, TIMEOUT_MS);
}
