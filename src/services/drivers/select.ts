import type { StartInspector } from '../check/inspector.ts';
import type { OperatingSystem } from '../os/operating-system.ts';
import type { ServiceSpec } from '../types.ts';
import type { Driver } from './driver.ts';
import { haproxyDriver } from './haproxy/driver.ts';
import { nginxDriver } from './nginx/driver.ts';
import { recipeDriver } from './recipe/driver.ts';

export type CreateDriver = (spec: ServiceSpec, os: OperatingSystem, inspector: StartInspector) => Driver;

/** Creates the driver that a service's recipe names. HAProxy's proof implies its driver. */
export const createDriver: CreateDriver = ({ driver, proof }, os, inspector) => {
  if (proof.type === 'haproxy') return haproxyDriver(proof.socket, os, inspector);
  return driver === 'nginx' ? nginxDriver(os, inspector) : recipeDriver(os, inspector);
};
