import { computed, signal } from '@preact/signals';
import { cleanKey, containsSubtree, inSubtrees } from '../backends/index.ts';
import { sensitiveSubtrees } from '../fleet/index.ts';
import { type ByteString, RESERVED, TEMPLATES_DIRECTORY } from '../lib/index.ts';
import { isSecretName, isSecretValue } from '../lib/text/index.ts';
import { readsAll } from './api/access.ts';
import { decodeUtf8 } from './api/bytes.ts';
import { cluster, fleet, localStatus, session } from './state.ts';

/** The key paths that any host's sensitive files or hooks (those that may contain secrets) may read. */
const sensitive = computed((): readonly string[] => {
  const canReadReports = readsAll(session.value?.access, RESERVED);
  // Without their reports, any key may be sensitive for the other members.
  if (!canReadReports && (cluster.value?.members.length ?? 0) > 1) return [''];
  const reported = sensitiveSubtrees(fleet.value.hosts);
  return [...new Set([...(localStatus.value?.sensitiveSubtrees ?? []), ...reported])];
});

/** The keys whose values the user has revealed since the page was loaded. */
const revealedKeys = signal<ReadonlySet<ByteString>>(new Set());

type Values = readonly (ByteString | undefined)[];

/** `values` are those that would be shown for the key, such as the old and the new one. */
export function isSensitive(key: ByteString, ...values: Values): boolean {
  const name = cleanKey(decodeUtf8(key) ?? key);
  return inSubtrees(sensitive.value, name) || isSecretName(name) || values.some(isSecretValue);
}

/** Whether a key's values are masked on the screen. This is not access control: the browser still receives them. */
export function isMasked(key: ByteString, ...values: Values): boolean {
  return isSensitive(key, ...values) && !revealedKeys.value.has(key);
}

export function setMasked(key: ByteString, masked: boolean): void {
  const otherKeys = [...revealedKeys.value].filter((revealed) => revealed !== key);
  revealedKeys.value = new Set(masked ? otherKeys : [...otherKeys, key]);
}

/** Whether a file whose template may read these subtrees may contain the value of a sensitive key. */
export function overlapsSensitive(subtrees: readonly string[]): boolean {
  // All files of a host share its set of templates, which has no values.
  const data = subtrees.filter((subtree) => !subtree.startsWith(TEMPLATES_DIRECTORY));
  return data.some((subtree) =>
    sensitive.value.some(
      (sensitiveSubtree) =>
        subtree === '' ||
        sensitiveSubtree === '' ||
        containsSubtree(subtree, sensitiveSubtree) ||
        containsSubtree(sensitiveSubtree, subtree),
    ),
  );
}
