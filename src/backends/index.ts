/**
 * Where templates and hooks get their keys from. Each directory here is one backend, under the name that users give to
 * --backend; the files beside them are shared. An open backend is a `Source` (source.ts: start reading there), and the
 * renderer copies its keys into a `Mirror`. layered/ makes one source of several.
 *
 * A source delivers a snapshot and then whole revisions in order, and reconnects by itself. It reports a key as deleted
 * only if it knows that; if the key may have been lost with the store's data, it delivers a new snapshot instead.
 * etcdv3/restores.ts, for example, notices that an etcd cluster was restored from a backup.
 *
 * To add a backend:
 * 1. Create its directory, with the type of its settings and a class that implements `Source`. If the store can only be
 *    listed as a whole, implement the smaller `KeyStore` (relisting.ts) instead, as consul/ does.
 * 2. In registry.ts, add its settings to `BackendSpec` and a case to `openBackend`.
 * 3. Turn its flags into those settings in main/: see "Add a backend" in docs/CONTRIBUTING.md.
 */

export { denialOf, isWithin, listDenialOf, subtreesToRequest } from './denials.ts';
export { listDirectoryBackups } from './directory/read.ts';
export type { EmbeddedFeed, FeedMessage, FeedRequest } from './embedded/feed.ts';
export { FeedServer } from './embedded/feed-server.ts';
export { EmbeddedSource } from './embedded/source.ts';
export {
  ENVIRONMENT,
  hasKeysBelow,
  isOnlyDirectory,
  keyOfVariable,
  listedVariable,
  overrides,
  variableFor,
  variableOfKey,
} from './env/names.ts';
export { EnvSource } from './env/source.ts';
export type { ClusterClient } from './etcdv3/client.ts';
export { RelayedClient, type RelayMethods, RelayServer, type WatchNotice } from './etcdv3/relay.ts';
export { type KeyFiles, listKeyFiles, skippedBackup } from './file/directory.ts';
export { formatKeysFile } from './file/format.ts';
export { hasNoValues, parseKeysFile } from './file/keys-file.ts';
export {
  enclosingItems,
  type FileContents,
  findConflict,
  type KeysAndLists,
  mergeKeysFiles,
} from './file/lists.ts';
export { flatten } from './flatten.ts';
export { consulVariables, vaultVariables } from './hashicorp-variables.ts';
export { replacementOf, variableOverList } from './layered/list-variables.ts';
export { layerOf } from './layered/merge.ts';
export { withStoreChanges } from './layered/stack.ts';
export { LocalRevisions } from './local-revisions.ts';
export { inByteOrder, isHiddenKey, Mirror } from './mirror.ts';
export { itemsOfList } from './numbered-entries.ts';
export { type ProposedKey, updatesOf } from './proposed-keys.ts';
export {
  type BackendSpec,
  layersOf,
  openClusterClient,
  openSource,
  type SourceDeps,
  type SourceSpec,
  sourceAddresses,
  storeOf,
} from './registry.ts';
export type { RelistOptions } from './relisting.ts';
export type {
  ChangeBatch,
  ChangeOrigin,
  History,
  KeyUpdate,
  LayerKeys,
  Pair,
  PairLease,
  Snapshot,
  Source,
  SourceListener,
  SourcePosition,
  SourceSubscription,
  SourceTiming,
  StateFiles,
  Subtree,
} from './source.ts';
export { isRestoredSince, REREAD_GAP_MS } from './source.ts';
export { type SrvSpec, srvNodes } from './srv.ts';
export {
  cleanKey,
  combinedSubtrees,
  containsSubtree,
  dataSubtrees,
  inKeyRanges,
  inSubtree,
  inSubtrees,
  keyOfChange,
  keyRanges,
  mayFind,
  outermostSubtrees,
  revisionOfChange,
  SubtreeSet,
  slashlessRanges,
  textPrefix,
} from './subtree.ts';
export { nodeTlsOptions, openTls, type TlsFiles } from './tls.ts';
export type { VaultAuth } from './vault/session.ts';
