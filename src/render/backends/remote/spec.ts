import type { Login } from '../../../client/index.js';
import type { TlsFiles } from '../tls.js';
import type { SourceTiming } from '../source.js';

/** Login methods of Vault (developer.hashicorp.com/vault/docs/auth). */
export type VaultLogin =
  /** The token is empty if an agent adds its own. */
  | { readonly type: 'token'; readonly token: string }
  | { readonly type: 'app-role'; readonly path: string; readonly roleId: string; readonly secretId: string }
  | { readonly type: 'app-id'; readonly path: string; readonly appId: string; readonly userId: string }
  | { readonly type: 'github'; readonly path: string; readonly token: string }
  | { readonly type: 'userpass'; readonly path: string; readonly username: string; readonly password: string }
  | { readonly type: 'kubernetes'; readonly path: string; readonly role: string; readonly jwtFile: string }
  | { readonly type: 'cert'; readonly path: string };

/** How changes in a store without revisions are detected. */
export interface Rereading {
  /** Interval at which all keys are reread in any case. */
  readonly intervalMs: number;
  /** Whether to reread the keys as well when the store reports a change. */
  readonly watch: boolean;
}

/** Stores other than etcd and files. Nodes are tried in order. Plain data, because it is sent to a worker. */
export type RemoteSpec = Rereading & RemoteStore;

export type RemoteStore = { readonly timing?: SourceTiming } & (
  | {
      readonly type: 'consul';
      /** `host:port` or a URL. */
      readonly nodes: readonly string[];
      readonly scheme: string;
      readonly token: string;
      /** A file whose content, unless it is empty, replaces `token`. */
      readonly tokenFile?: string;
      /** Only Consul Enterprise has namespaces and partitions. */
      readonly namespace?: string;
      readonly partition?: string;
      readonly basicAuth?: Login;
      readonly tls?: TlsFiles;
    }
  | {
      readonly type: 'redis';
      /** `host:port`, `host:port/DB`, the path of a socket, or a URL. */
      readonly nodes: readonly string[];
      readonly username: string;
      readonly password: string;
      readonly separator: string;
      readonly tls?: TlsFiles;
    }
  | {
      readonly type: 'vault';
      /** URLs. */
      readonly nodes: readonly string[];
      readonly login: VaultLogin;
      /** Sent with every request. */
      readonly headers?: Readonly<Record<string, string>>;
      readonly tls?: TlsFiles;
    }
);
