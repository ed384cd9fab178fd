import type { StartInspector } from '../check/inspector.js';
import type { OperatingSystem } from '../os/operating-system.js';
import type { ServiceSpec } from '../types.js';
import type { Driver } from './driver.js';
import { haproxyDriver } from './haproxy/driver.js';
import { nginxDriver } from './nginx/driver.js';
import { recipeDriver } from './recipe/driver.js';

export type CreateDriver = (spec: ServiceSpec, os: OperatingSystem, inspector: StartInspector) => Driver;

/** Creates the driver that a service's recipe names. HAProxy's proof implies its driver. */
export const createDriver: CreateDriver = ({ driver, proof }, os, inspector) => {
  if (proof.type === 'haproxy') return haproxyDriver(proof.socket, os, inspector);
  return driver === 'nginx' ? nginxDriver(os, inspector) : recipeDriver(os, inspector);
};
