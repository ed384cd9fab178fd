// A recipe can tell the files of its service apart by their roles, such as a zone, a password file or a certificate.
import { basename } from 'node:path';
import { compileGlob } from '../../lib/index.ts';
import type { CommandSpec } from '../../lib/subprocess/index.ts';
import { findMatches } from '../../services/index.ts';
import { FRAGMENT_ROLE } from './recipes/types.ts';
import type { Resource } from './types.ts';

/**
 * Returns the resource with the role that its file has in one change, and with the commands that check such a file.
 *
 * `contents` are the versions of the file, the newest first. An earlier one selects the role if the newest doesn't: a
 * removed file has no content, and a zone that has lost its SOA record must still be checked as a zone.
 */
export function inRole(resource: Resource, contents: readonly (Buffer | undefined)[]): Resource {
  if (resource.service === undefined) return resource;
  const { roles = [], dest } = resource;
  const fixed =
    resource.role ?? roles.find(({ files }) => files.some((glob) => matchesPath(glob, dest)))?.name;
  const name = fixed ?? roleByContent(resource, contents);
  const role = roles.find((candidate) => candidate.name === (name ?? FRAGMENT_ROLE));
  if (role === undefined) return { ...resource, role: name ?? FRAGMENT_ROLE };
  const checked = {
    ...resource,
    role: role.name,
    ...(role.checkCmd !== undefined && { checkCmd: role.checkCmd, combinedVerifyCmd: undefined }),
  };
  const wholeCmd = resource.verifyCmd ?? (role.checkCmd && resource.combinedVerifyCmd);
  if (fixed !== undefined || name === undefined)
    return {
      ...checked,
      verifyCmd: role.verifyCmd ?? wholeCmd,
      checkUser: role.checkUser ?? resource.checkUser,
    };
  // The content comes from keys, so the role that it selects adds its checks to the others, and replaces none.
  const displacedCmd = role.checkCmd && contents[0] && resource.checkCmd;
  return { ...checked, verifyCmd: wholeCmd ?? displacedCmd, roleVerifyCmd: role.verifyCmd };
}

/** Gives a file the role that its service's configuration shows, unless its resource states one. See `FileUses.roles`. */
export function withUsedRole(resource: Resource, role: string | undefined): Resource {
  return role === undefined || resource.role !== undefined ? resource : { ...resource, role };
}

/**
 * The `check_user` for one of the commands of a resource in its role. Undefined for a command of the resource itself,
 * which runs with the account and the variables of confetd.
 */
export function checkUserOf(
  { checkUser, ownCommands, role, roles }: Resource,
  command: CommandSpec,
): string | undefined {
  if (ownCommands?.includes(command) === true) return undefined;
  const own = roles?.find(
    ({ name, checkCmd, verifyCmd }) => name === role && [checkCmd, verifyCmd].includes(command),
  );
  return own?.checkUser ?? checkUser;
}

function matchesPath(glob: string, dest: string): boolean {
  return compileGlob(glob).matches(glob.includes('/') ? dest : basename(dest));
}

function roleByContent(
  { roles = [] }: Resource,
  contents: readonly (Buffer | undefined)[],
): string | undefined {
  for (const text of contents.filter((content) => content !== undefined)) {
    const role = roles.find(({ content }) => content !== undefined && findMatches(text, content).length > 0);
    if (role !== undefined) return role.name;
  }
  return undefined;
}
