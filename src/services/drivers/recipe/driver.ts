import { UNIT_USER } from '../../check/context.ts';
import type { StartInspector } from '../../check/inspector.ts';
import type { OperatingSystem } from '../../os/operating-system.ts';
import { createProofStrategy } from '../../proof/select.ts';
import { addedAddresses, listenAddresses, usesVariables, type Variables } from '../../recipe/addresses.ts';
import { loadingOf } from '../../recipe/roles.ts';
import type { ServiceSpec } from '../../types.ts';
import type { Analysis, Driver } from '../driver.ts';
import { compareStartupSettings } from './startup-settings.ts';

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
