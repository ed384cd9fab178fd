import { UNIT_USER } from '../../check/context.js';
import type { StartInspector } from '../../check/inspector.js';
import type { OperatingSystem } from '../../os/operating-system.js';
import { createProofStrategy } from '../../proof/select.js';
import { addedAddresses, listenAddresses, usesVariables, type Variables } from '../../recipe/addresses.js';
import { loadingOf } from '../../recipe/roles.js';
import type { ServiceSpec } from '../../types.js';
import type { Analysis, Driver } from '../driver.js';
import { compareStartupSettings } from './startup-settings.js';

/** The driver for any service: it finds addresses and settings in the changed files by the patterns of the recipe. */
export function recipeDriver(os: OperatingSystem, inspector: StartInspector): Driver {
  return {
    locate: (spec) => Promise.resolve(spec),
    proofStrategy: (spec) => createProofStrategy(spec, os, inspector),

    async analyze({ spec, files: changed, main }) {
      // The patterns describe the syntax of the configuration, not that of a map or a certificate.
      const files = changed.filter((file) => loadingOf(spec, file).listen.length > 0);
      const readVariables = async (): Promise<Variables> =>
        usesVariables(spec, files) ? (await inspector.context(spec, UNIT_USER, main)).variables : {};
      const variables = await readVariables().catch(() => ({}));
      const addressesOf = (patterns: ServiceSpec): Analysis['addresses'] => ({
        before: listenAddresses(patterns, files, 'before', variables),
        after: listenAddresses(patterns, files, 'after', variables),
      });
      return {
        addresses: addressesOf(spec),
        localAddresses: addedAddresses(
          addressesOf({ ...spec, listen: spec.localAddresses ?? [], roles: {} }),
        ),
        startupSettings: (file, base, loaded) =>
          compareStartupSettings(spec, { ...file, before: file[base] }, loaded),
      };
    },
  };
}
