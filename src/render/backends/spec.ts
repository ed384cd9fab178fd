import type { Login } from '../../client/index.js';
import type { RemoteSpec, Rereading } from './remote/spec.js';
import type { TlsFiles } from './tls.js';
import type { SourceTiming } from './source.js';

/**
 * Describes the source of the keys. Plain data, because it is sent to the renderer's thread. `pollMs` is the interval
 * for reading the source periodically instead of following it.
 */
export type SourceSpec = { readonly pollMs?: number; readonly timing?: SourceTiming } & (
  | { readonly type: 'embedded' }
  | { readonly type: 'env' }
  | {
      readonly type: 'file';
      readonly paths: readonly string[];
      /** Pattern (path.Match) for the names of files in directories; all files by default. */
      readonly filter?: string;
    }
  | EtcdSpec
  | RemoteSpec
);

export interface EtcdSpec {
  readonly type: 'etcdv3';
  readonly endpoints: readonly string[];
  readonly login?: Login;
  readonly tls?: TlsFiles;
  readonly timing?: SourceTiming;
  /** Set if the v2 API is read instead where it has keys of its own, and how. */
  readonly v2?: Rereading;
}
