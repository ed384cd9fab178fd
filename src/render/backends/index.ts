/** TODO: what it is, what it guarantees, where to start reading. */

export type { EmbeddedFeed, FeedMessage, FeedRequest } from './embedded/feed.js';
export { FeedServer } from './embedded/feed-server.js';
export { EmbeddedSource } from './embedded/source.js';
export { Mirror } from './mirror.js';
export { openSource, type SourcePorts } from './registry.js';
export { rangesOf, selects } from './ranges.js';
export type { Rereading, VaultLogin } from './remote/spec.js';
export type { SourceSpec } from './spec.js';
export {
  beginningOf,
  cleanKey,
  contains,
  inSubtree,
  inSubtrees,
  keyOf,
  outermost,
  subtreesOf,
} from './subtree.js';
export { nodeTlsOptions, openTls, type TlsFiles } from './tls.js';
export type {
  Change,
  ChangeBatch,
  ChangeOrigin,
  Following,
  History,
  Pair,
  Snapshot,
  Source,
  SourceTiming,
  Subtree,
} from './source.js';
