import { computed, signal } from '@preact/signals';
import type { ByteString } from '../lib/index.js';
import { isInRange, RESERVED } from '../lib/index.js';
import { cleanKey, containsSubtree, inSubtrees } from '../render/backends/index.js';
import { decoded } from './model/bytes.js';
import { cluster, hosts, local, session } from './state.js';

/** The keys that a sensitive file or hook of any host may read. */
const sensitive = computed((): readonly string[] => {
  const seesReports = session.value?.rights.readable.some((range) => isInRange(RESERVED, range)) === true;
  // Without their reports, any key may be sensitive for the other members.
  if (!seesReports && (cluster.value?.members.length ?? 0) > 1) return [''];
  const reported = hosts.value.flatMap(({ host }) => host.report?.sensitive ?? []);
  return [...new Set([...(local.value?.sensitiveSubtrees ?? []), ...reported])];
});

/** The keys whose values the user has asked to see, until the page is loaded again. */
const revealed = signal<ReadonlySet<ByteString>>(new Set());

export function isSensitive(key: ByteString): boolean {
  return inSubtrees(sensitive.value, cleanKey(decoded(key) ?? key));
}

/** Whether the values of a key are kept off the screen. That is no permission: the browser has them. */
export function isMasked(key: ByteString): boolean {
  return isSensitive(key) && !revealed.value.has(key);
}

export function setMasked(key: ByteString, masked: boolean): void {
  const others = [...revealed.value].filter((one) => one !== key);
  revealed.value = new Set(masked ? others : [...others, key]);
}

/** Whether a file whose template may read these subtrees may contain the value of a sensitive key. */
export function overlapsSensitive(subtrees: readonly string[]): boolean {
  return subtrees.some((one) =>
    sensitive.value.some(
      (other) => one === '' || other === '' || containsSubtree(one, other) || containsSubtree(other, one),
    ),
  );
}
