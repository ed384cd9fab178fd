/**
 * Turns confetd's command line, environment and configuration file into a validated `Config`. It starts nothing: main/
 * does that.
 *
 * Start with config.ts. The flags are defined in flags.ts and the files that end with `-flags.ts`; their variables, help
 * and completions follow from these definitions.
 */

export { createTokens, readRootPassword } from './auth-flags.ts';
export { BACKENDS } from './confd-flags.ts';
export { type Config, confdirOptions, renderOptions } from './config.ts';
export { dataDirectory, namedStateDirectory } from './data-directory.ts';
export { DAEMON_FLAGS, type DaemonFlags } from './flags.ts';
export { HEADINGS } from './headings.ts';
export { backendNames, proxiesBackend, servesKeys, usesBackend, withMemberAsEtcd } from './layers.ts';
export { importConfig, importMemberConfig, importSettings } from './lazy.ts';
export { type MemberConfig, memberConfig } from './member-config.ts';
export { readMemberIdentity } from './member-identity.ts';
export { commandWithOtherPorts } from './other-ports.ts';
export {
  type PreviewCommandLine,
  parsePreviewCommandLine,
  parseRevisionRange,
  RENDER_FLAGS,
  VALIDATE_FLAGS,
} from './preview-flags.ts';
export { logSource, logsIn, mockSourceSpec, onetimeSourceSpec, sourceSpec } from './source-spec.ts';
export { withSrvNodes } from './srv.ts';
export { clientPortFlags, storeFlags } from './store-flags.ts';
export { SUBCOMMAND_SUMMARIES } from './subcommand-summaries.ts';
export { requiresPeerCertificate, tlsProtocol } from './tls-settings.ts';
