// Chooses the syntax in which a rendered file is read, so that no value can become a part of it.
import { basename, dirname, join } from 'node:path';
import { commandText } from '../../lib/subprocess/index.ts';
import type { FileSyntax, Syntax } from '../../lib/syntax/index.ts';
import { FRAGMENT_ROLE, MAIN_ROLE } from './recipes/types.ts';
import { inRole } from './roles.ts';
import type { Resource } from './types.ts';

type Names = readonly (readonly [RegExp, Syntax])[];

const ENV_FILE = /\.env$|\/\.env\.(?!.*\b(?:[cm]?[jt]s|php|py|rb|lua)$)[^/]+$/i;
const EXTENSIONS: Names = [
  [/\.json$/i, 'json'],
  [/\.ya?ml$/i, 'yaml'],
  [/\.toml$/i, 'toml'],
  [/\.xml$/i, 'xml'],
  [/\.properties$/i, 'properties'],
  [/\.(?:sh|bash|envrc)$/i, 'shell'],
  [ENV_FILE, 'shell'],
];
const MAIN_FILES: Names = [
  [/[/.]nginx\.conf$/i, 'nginx'],
  [/[/.]haproxy\.(?:cfg|conf)$/i, 'haproxy'],
];
const TEMPLATE_EXTENSION = /\.(?:hbs|(?:go|c)?tmpl|tpl|template)$/i;

/** The files of each program that are known by their paths. */
const OWN_FILES: Readonly<Record<'nginx' | 'haproxy', Names>> = {
  nginx: [[/\.(?:conf|cfg|map)$|\/sites-[^/]+\/[^/]+$/i, 'nginx']],
  haproxy: [
    [/\.(?:conf|cfg)$/i, 'haproxy'],
    [/\.map$/i, 'haproxy-map'],
    [/\.(?:acl|lst)$/i, 'haproxy-list'],
  ],
};
const HAPROXY_ROLES: Readonly<Record<string, Syntax>> = { map: 'haproxy-map', acl: 'haproxy-list' };
/** Certificates, passwords, pages and scripts, which both programs read without their configuration's syntax. */
const DATA_FILE = /\.(?:pem|crt|key|html?|http|lua)$|[/.](?:htpasswd|crt[-_]?list)(?:\.\w+)?$/i;
/** The name of a site may end like an extension, as `shop.sh` does. */
const SITE = /\/sites-(?:available|enabled)\/[^/]+$/;
/** The innermost directory of a program, at any depth. A home directory is only named after an account. */
const OWN_DIRECTORY = /.*(?<!^\/home)\/(nginx|openresty|angie|haproxy)\//i;
/** Other programs name their files after what they are about, as in /etc/supervisor/conf.d/nginx.conf. */
const DROP_IN_DIRECTORY = /\.d\/[^/]+$/;

const PROGRAM = '(nginx|openresty|angie|haproxy)';
/** A program, its unit, its init script or its PID file as a word of a command. */
const PROGRAM_WORD = new RegExp(
  String.raw`^(?:(?:\./|.*/(?:s?bin|init\.d|rc\.d|services?)/)?${PROGRAM}(?:@[\w.-]+)?(?:\.service)?|.*/${PROGRAM}\.pid)$`,
);
/** The words after which `nginx` is an account, a directory or a text. */
const NO_PROGRAM =
  /\b(?:chown|chgrp|cd|cp|mv|install|echo|logger)\s[^;&|\n]*|(?:\s-[ug]|\s--user|\bsu)\s+\S+/g;

/**
 * Undefined if only the template's text can tell. `seen` is how the service's configuration reads the file, which
 * matters if {@link needsServiceForSyntax}.
 */
export function syntaxOf(resource: Resource, seen?: Syntax): FileSyntax | undefined {
  const { syntax, outputFormat, src, srcPath } = resource;
  if (syntax !== undefined) return { name: syntax, reason: 'it is set' };
  if (outputFormat !== undefined) return { name: outputFormat, reason: 'of output_format' };
  if (seen !== undefined) return { name: seen, reason: `${resource.service?.name} reads the file so` };
  // A template that is only printed has its own path as the destination.
  const dest = resource.dest === srcPath ? '' : resource.dest;
  const names = DROP_IN_DIRECTORY.test(dest) ? EXTENSIONS : [...EXTENSIONS, ...MAIN_FILES];
  const ownPath = withoutItemName({ ...resource, dest });
  return (
    (SITE.test(dest) ? undefined : byName(names, ownPath, "the file's name")) ??
    syntaxOfProgram(resource, ownPath) ??
    byName(names, dest, "the file's name") ??
    syntaxOfProgram(resource, dest) ??
    syntaxOfTemplate(src, names)
  );
}

/** The syntax that a name such as `a.yaml.hbs` states. */
export function syntaxOfTemplate(
  path: string,
  names: Names = [...EXTENSIONS, ...MAIN_FILES],
): FileSyntax | undefined {
  return byName(names, `/${basename(path).replace(TEMPLATE_EXTENSION, '')}`, "the template's name");
}

/** Whether only the configuration of nginx or HAProxy shows how it reads the file. */
export function needsServiceForSyntax(resource: Resource): boolean {
  const { service, syntax, outputFormat } = resource;
  if (service?.driver === undefined || (syntax ?? outputFormat) !== undefined) return false;
  const dest = withoutItemName(resource);
  if (statedRole(resource, dest) !== undefined || DATA_FILE.test(dest)) return false;
  // HAProxy's own files end in `.cfg`, so a `.conf` may well be a map or a list.
  if (service.driver === 'haproxy' && dest.endsWith('.conf')) return true;
  return match([...OWN_FILES[service.driver], ...EXTENSIONS], dest) === undefined;
}

/** Whoever names a key must not get to choose the syntax, as by an item `a.pem` that nginx includes. */
function withoutItemName({ dest, item }: Resource): string {
  return item === undefined ? dest : join(dirname(dest), basename(dest).replace(item.name, 'item'));
}

function syntaxOfProgram(resource: Resource, dest: string): FileSyntax | undefined {
  const found = programOf(resource, dest);
  if (found === undefined) return undefined;
  const program = found.name.toLowerCase() === 'haproxy' ? 'haproxy' : 'nginx';
  const role = statedRole(resource, dest);
  if (role === MAIN_ROLE || role === FRAGMENT_ROLE) return { name: program, reason: found.reason };
  if (role !== undefined) {
    const name = program === 'haproxy' ? HAPROXY_ROLES[role] : undefined;
    return name && { name, reason: `the file role is ${role}` };
  }
  const name = DATA_FILE.test(dest) ? undefined : match(OWN_FILES[program], dest);
  return name && { name, reason: found.reason };
}

/** The role that the resource states, or that the recipe gives to the file's name. */
function statedRole(resource: Resource, dest: string): string | undefined {
  const { role } = inRole({ ...resource, dest }, []);
  return role === FRAGMENT_ROLE ? resource.role : role;
}

/** The supervised command doesn't count, because previews don't know it, and must choose like the daemon. */
function programOf(
  { service, checkCmd, verifyCmd, reloadCmd }: Resource,
  dest: string,
): { readonly name: string; readonly reason: string } | undefined {
  if (service !== undefined && service.isSupervised !== true) {
    const name = service.driver ?? programIn([service.unit, ...service.programs].join(' '));
    if (name !== undefined) return { name, reason: `the service is ${service.name}` };
    if (service.programs.length > 0) return undefined;
  }
  for (const [setting, command] of Object.entries({
    check_cmd: checkCmd,
    verify_cmd: verifyCmd,
    reload_cmd: reloadCmd,
  })) {
    const name = command && programIn(commandText(command));
    if (name) return { name, reason: `${setting} names ${name}` };
  }
  const name = OWN_DIRECTORY.exec(dest)?.[1];
  return name === undefined ? undefined : { name, reason: "of the file's directory" };
}

function programIn(command: string): string | undefined {
  const words = command.replace(NO_PROGRAM, '').split(/[\s;&|()<`'"]+/);
  return words.map((word) => PROGRAM_WORD.exec(word)?.slice(1).join('')).find(Boolean);
}

function byName(names: Names, path: string, what: string): FileSyntax | undefined {
  const name = match(names, path);
  const isEnvFile = name === 'shell' && ENV_FILE.test(path);
  return name && { name, reason: `of ${what}`, ...(isEnvFile && { isEnvFile }) };
}

function match(names: Names, path: string): Syntax | undefined {
  return names.find(([pattern]) => pattern.test(path))?.[1];
}
