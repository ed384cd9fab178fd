/** TODO: what it is, what it guarantees, where to start reading. */

export type { EmbeddedFeed, FeedMessage, FeedRequest } from './embedded/feed.js';
export { FeedServer } from './embedded/feed-server.js';
export { EmbeddedSource } from './embedded/source.js';
export { consulVariables, vaultVariables } from './hashicorp-variables.js';
export { Mirror } from './mirror.js';
export { openSource, type SourcePorts, type SourceSpec } from './registry.js';
export type { RelistOptions } from './relisting.js';
export type {
  Change,
  ChangeBatch,
  ChangeOrigin,
  History,
  Pair,
  Snapshot,
  Source,
  SourceSubscription,
  SourceTiming,
  Subtree,
} from './source.js';
export {
  cleanKey,
  combinedSubtrees,
  containsSubtree,
  inKeyRanges,
  inSubtree,
  inSubtrees,
  keyOfChange,
  keyRanges,
  outermost,
  textPrefix,
} from './subtree.js';
export { nodeTlsOptions, openTls, type TlsFiles } from './tls.js';
export type { VaultLogin } from './vault/session.js';
