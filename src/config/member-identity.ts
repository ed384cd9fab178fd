import { existsSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import type { MemberIdentity } from '../cli/index.js';
import { ConfetdError } from '../lib/index.js';
import { readConfig } from './config.js';

/**
 * The systemd units of the distribution package read this configuration file, unless their EnvironmentFile names
 * another.
 */
const PACKAGE_CONFIG = '/etc/confetd/confetd.yaml';
const PACKAGE_ENVIRONMENT = '/etc/default/confetd';

const VARIABLE = /^\s*(\w+)=(?:"(.*)"|'(.*)'|(.*?))\s*$/;

/**
 * Reads the name and the cluster of a daemon's member, for `confetctl snapshot restore --settings`. `path` is a YAML
 * configuration file, or the EnvironmentFile of the daemon's systemd unit, which may name a configuration file in turn.
 * @throws `config` if a file is missing or malformed.
 */
export function readMemberIdentity(path: string): MemberIdentity {
  const fail = (where: string, message: string): never => {
    throw new ConfetdError('config', `--settings ${path}${where}: ${message}`);
  };
  if (!existsSync(path)) fail('', 'no such file');
  const isYaml = /\.ya?ml$/.test(path);
  const env: Record<string, string> = isYaml ? { CONFETD_CONFIG_FILE: path } : {};
  if (resolve(path) === PACKAGE_ENVIRONMENT && existsSync(PACKAGE_CONFIG))
    env.CONFETD_CONFIG_FILE = PACKAGE_CONFIG;
  const lines = isYaml ? [] : readFileSync(path, 'utf8').split('\n');
  for (const [index, line] of lines.entries()) {
    if (/^\s*(?:[#;]|$)/.test(line)) continue;
    const [, name, ...values] = VARIABLE.exec(line) ?? [];
    if (name === undefined) return fail(`:${index + 1}`, 'expected a variable, such as ETCD_NAME=a');
    env[name] = values.find((value) => value !== undefined) ?? '';
  }
  const { flags } = readConfig([], env) ?? fail('', 'expected the settings of a daemon');
  const file = flags['config-file'];
  if (env.CONFETD_CONFIG_FILE !== undefined && !existsSync(file))
    fail('', `--config-file ${file}: no such file`);
  return {
    name: flags.name,
    initialCluster: flags['initial-cluster'],
    clusterToken: flags['initial-cluster-token'],
    advertisePeerUrls: flags['initial-advertise-peer-urls'],
  };
}
