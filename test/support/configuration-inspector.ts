import type { ConfigurationInspector } from '../../src/services/service.ts';

/** The base of a fake inspector. Its callers treat each of these answers like a service that has no inspector. */
export const NO_FINDINGS: Omit<ConfigurationInspector, 'checkContext'> = {
  readWarnings: () => undefined,
  predict: async () => ({ rejections: new Map() }),
  keyPairs: async () => [],
  findShadowed: async () => new Map(),
  findUses: async () => undefined,
  findPossiblyUnused: async () => undefined,
};
