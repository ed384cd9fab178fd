/**
 * Turns confetd's command line, environment and configuration file into a validated `Config`. It starts nothing: main/
 * does that.
 *
 * Start with config.ts. The flags are defined in flags.ts and the files that end with `-flags.ts`; their variables, help
 * and completions follow from these definitions.
 */

export { createTokens, readRootPassword } from './auth-flags.js';
export { BACKENDS } from './confd-flags.js';
export { type Config, confdirOptions, renderOptions } from './config.js';
export { dataDirectory, namedStateDirectory } from './data-directory.js';
export { DAEMON_FLAGS, type DaemonFlags } from './flags.js';
export { HEADINGS } from './headings.js';
export { backendNames, proxiesBackend, servesKeys, usesBackend, withMemberAsEtcd } from './layers.js';
export { importConfig, importMemberConfig, importSettings } from './lazy.js';
export { type MemberConfig, memberConfig } from './member-config.js';
export { readMemberIdentity } from './member-identity.js';
export { commandWithOtherPorts } from './other-ports.js';
export {
  type PreviewCommandLine,
  parsePreviewCommandLine,
  parseRevisionRange,
  RENDER_FLAGS,
  VALIDATE_FLAGS,
} from './preview-flags.js';
export { logSource, logsIn, mockSourceSpec, onetimeSourceSpec, sourceSpec } from './source-spec.js';
export { withSrvNodes } from './srv.js';
export { clientPortFlags, storeFlags } from './store-flags.js';
export { SUBCOMMAND_SUMMARIES } from './subcommand-summaries.js';
export { requiresPeerCertificate, tlsProtocol } from './tls-settings.js';
