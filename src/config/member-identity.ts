import { existsSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import type { MemberIdentity } from '../cli/index.ts';
import { ConfetdError } from '../lib/index.ts';
import { decodeText } from '../lib/text/index.ts';
import { readConfig } from './config.ts';

/**
 * The systemd units of the distribution package read this configuration file, unless their EnvironmentFile names
 * another.
 */
const PACKAGE_CONFIG = '/etc/confetd/confetd.yaml';
const PACKAGE_ENVIRONMENT = '/etc/default/confetd';
/** The variables of confetd-setup, which the units read before {@link PACKAGE_ENVIRONMENT}. */
const SETUP_ENVIRONMENT = '/etc/confetd/setup.env';

const VARIABLE = /^\s*(\w+)=(?:"(.*)"|'(.*)'|(.*?))\s*$/;

/**
 * Reads the name and the cluster of a daemon's member, for `confetctl snapshot restore --settings`. `path` is a YAML
 * configuration file, or the EnvironmentFile of the daemon's systemd unit, which may name a configuration file in turn.
 * @throws `config` if a file is missing or malformed.
 */
export function readMemberIdentity(path: string): MemberIdentity {
  if (!existsSync(path)) fail(path, 'no such file');
  const isYaml = /\.ya?ml$/i.test(path);
  const env = isYaml ? { CONFETD_CONFIG_FILE: path } : { ...packageVariables(path), ...readVariables(path) };
  const { flags } = readConfig([], env) ?? fail(path, 'expected the settings of a daemon');
  const file = flags['config-file'];
  if (env.CONFETD_CONFIG_FILE !== undefined && !existsSync(file))
    fail(path, `--config-file ${file}: no such file`);
  return {
    name: flags.name,
    initialCluster: flags['initial-cluster'],
    clusterToken: flags['initial-cluster-token'],
    advertisePeerUrls: flags['initial-advertise-peer-urls'],
  };
}

/** The variables that the package's units set before they read `path`, if that is their EnvironmentFile. */
function packageVariables(path: string): Record<string, string> {
  if (resolve(path) !== PACKAGE_ENVIRONMENT) return {};
  return {
    ...(existsSync(PACKAGE_CONFIG) && { CONFETD_CONFIG_FILE: PACKAGE_CONFIG }),
    ...(existsSync(SETUP_ENVIRONMENT) && readVariables(SETUP_ENVIRONMENT)),
  };
}

function readVariables(path: string): Record<string, string> {
  const variables: Record<string, string> = {};
  for (const [index, line] of decodeText(readFileSync(path), path).split('\n').entries()) {
    if (/^\s*(?:[#;]|$)/.test(line)) continue;
    const [, name, ...values] = VARIABLE.exec(line) ?? [];
    if (name === undefined) fail(`${path}:${index + 1}`, 'expected a variable, such as ETCD_NAME=a');
    variables[name] = values.find((value) => value !== undefined) ?? '';
  }
  return variables;
}

function fail(where: string, message: string): never {
  throw new ConfetdError('config', `--settings ${where}: ${message}`);
}
