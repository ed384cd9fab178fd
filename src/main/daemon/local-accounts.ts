import { ConfetdError } from '../../lib/index.js';
import type { Clock, Log } from '../../lib/io/index.js';
import type { RenderEvent } from '../../render/index.js';
import { AdminGroup } from '../../server/index.js';
import type { DaemonFlags } from '../flags/flags.js';

/** Undefined without --admin-group. Fails with `usage` on systems other than Linux. */
export async function adminGroupOf(flags: DaemonFlags, clock: Clock): Promise<AdminGroup | undefined> {
  const name = flags['admin-group'];
  if (name === '') return undefined;
  if (process.platform !== 'linux')
    throw new ConfetdError(
      'usage',
      '--admin-group works only on Linux: remove it, and enable authentication',
    );
  const [{ socketOwner }, { findAccount, findGroup }] = await Promise.all([
    // biome-ignore lint/style/noRestrictedImports: loads only this file, on demand
    import('../../lib/node/socket-owner.js'),
    // biome-ignore lint/style/noRestrictedImports: loads only this file, on demand
    import('../../lib/node/name-service.js'),
  ]);
  return new AdminGroup(name, {
    clock,
    ownUid: process.geteuid?.() ?? 0,
    socketOwner,
    findAccount,
    findGroup,
  });
}

/**
 * Returns a listener for the renderer's events. With the first file, it warns if this daemon runs as root and every
 * account of the host can change the keys through its client port.
 */
export function warnIfOpenToRoot(
  flags: DaemonFlags,
  {
    uid,
    hasUsers,
    log,
  }: { readonly uid: number | undefined; readonly hasUsers: () => boolean; readonly log: Log },
): (event: Pick<RenderEvent, 'type'>) => void {
  const acceptsWrites = flags.backend === 'embedded' && flags.proxy !== 'readonly';
  const needsCertificate = (url: string) => url.startsWith('https://') && flags['trusted-ca-file'] !== '';
  const isOpen = flags['admin-group'] === '' && !flags['listen-client-urls'].every(needsCertificate);
  let isDue = uid === 0 && acceptsWrites && isOpen;
  return ({ type }) => {
    if (!isDue || (type !== 'written' && type !== 'in sync') || hasUsers()) return;
    isDue = false;
    log.warn(
      {},
      'confetd renders files as root, and every account of this host can change their keys: set --admin-group, or enable authentication',
    );
  };
}
