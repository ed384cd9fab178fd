import type { Service, ServiceSpec } from '../../../service/index.js';
import type { Work } from '../../schedule/reload-group.js';
import type { PassContext } from '../context.js';

/** The service on this host that reads the files of a reload group. */
export interface Reader {
  readonly spec: ServiceSpec;
  readonly service: Service;
}

/**
 * Undefined if no service reads the files, or if no commands may run. If the resources have different probes, the one of
 * a file that is due counts.
 */
export function readerOf({ due, members }: Work, { deps, pass }: PassContext): Reader | undefined {
  if (pass.syncOnly) return undefined;
  const specs = [...due, ...members].flatMap(({ resource }) => resource.service ?? []);
  const spec = specs.find(({ probe }) => probe !== undefined) ?? specs[0];
  return spec && { spec, service: deps.services(spec) };
}
