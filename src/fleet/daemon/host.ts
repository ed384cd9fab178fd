import { codeOf } from '../../lib/index.ts';
import { RangeRequest } from '../../proto/generated/etcd_rpc.ts';
import type { RenderHostResponse } from '../../proto/generated/render.ts';
import type { StatusForCaller } from '../../proto/index.ts';
import { toEntry, withPrefix } from '../api.ts';
import { withoutHidden } from '../hosts/hidden.ts';
import { listHosts } from '../hosts/list.ts';
import { PROTOCOL } from '../hosts/protocol.ts';
import { buildReport, type HostReport } from '../hosts/report.ts';
import { recordsOf } from '../hosts/writer.ts';
import { HOST_LIST_PREFIXES } from '../keys.ts';
import type { LocalMember } from './store.ts';

/** More records than this count as other hosts, even if the first are only copies from another store. */
const MAX_RECORDS = 16;

export interface LocalHost extends Pick<RenderHostResponse, 'name' | 'claimId' | 'reports' | 'isRenderOnly'> {
  /** The version of confetd. */
  readonly version: string;
  readonly member: LocalMember | undefined;
  /** Undefined if the daemon has no store. */
  readonly storeFlags: readonly string[] | undefined;
}

/** Says which host this daemon is. The only host stores no report, so with `readStatus` it returns one instead. */
export async function describeHost(
  { version, member, storeFlags, ...host }: LocalHost,
  readStatus?: () => Promise<StatusForCaller>,
): Promise<RenderHostResponse> {
  const { name } = host;
  const isOnly = member === undefined ? storeFlags === undefined : await isOnlyHost(member, name);
  const read = isOnly ? await readStatus?.() : undefined;
  const records = read && recordsOf(name, reportFor(read), { version, digest: read.status.configDigest });
  return {
    ...host,
    version,
    protocol: PROTOCOL,
    isOnly,
    records: records ?? [],
    storeFlags: [...(storeFlags ?? [])],
  };
}

function reportFor({ status, visible }: StatusForCaller): HostReport {
  const report = buildReport(status);
  return visible === undefined ? report : { ...report, details: withoutHidden(report.details, visible) };
}

async function isOnlyHost(member: LocalMember, name: string): Promise<boolean> {
  if ((await member.memberList()).members.length > 1) return false;
  for (const prefix of HOST_LIST_PREFIXES) {
    const request = { ...withPrefix(prefix), limit: MAX_RECORDS, serializable: true };
    // A corrupt store refuses reads, so it may list other hosts. The daemon must still be able to show its status.
    const { kvs, more } = await member.range(RangeRequest.fromPartial(request)).catch((error: unknown) => {
      if (codeOf(error) !== 'data_loss') throw error;
      return { kvs: [], more: true };
    });
    if (more || listHosts(kvs.map(toEntry)).hosts.some((host) => host.name !== name)) return false;
  }
  return true;
}
