/**
 * Command lines as Go's flag and pflag packages parse them, because those of etcd, etcdctl and confd must keep working
 * (`-onetime`, `--onetime=false`). spec.ts declares a flag, parse.ts reads the arguments, and settings.ts adds the
 * environment, a configuration file and the defaults. Each error names its flag, variable or file, and both return
 * a warning for each value that another overrides. usage.ts lays out the help.
 */

export {
  asksForAllHelp,
  type FlagValue,
  type FlagValues,
  findFlag,
  flagNames,
  type GivenFlags,
  parseFlags,
  parseFlagValue,
  parseInteger,
  visibleNames,
} from './parse.ts';
export {
  credentialsInVariables,
  type FindSecrets,
  passwordOfLogin,
  passwordsOfUrls,
  wholeValue,
} from './secrets.ts';
export {
  describeOrigin,
  type FlagOrigin,
  overriddenWarning,
  resolveSettings,
  type Settings,
  type SettingsOptions,
} from './settings.ts';
export { type FlagSet, flag } from './spec.ts';
export {
  flagLines,
  flagRows,
  formatRows,
  formatSections,
  type Sections,
  type UsageRow,
  wrapLines,
} from './usage.ts';
