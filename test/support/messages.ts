// Phrases that identify messages without a code of their own, for those that several test files expect. Tests also put
// them into regular expressions, unescaped. For reasons and warnings, see reasons.ts.

// Flags and settings
export const REPEATED_FLAG = 'is given more than once';
export const UNKNOWN_VARIABLE = 'in the environment is not a known setting';
export const PROXY_IGNORED = '--proxy has no effect';
export const BAD_INITIAL_CLUSTER = 'not of the form';
export const NEEDS_REVISIONS = 'needs a backend that keeps revisions';
export const OUTPUT_IS_TEMPLATE = 'would replace the template';
export const UNKNOWN_SELECTOR = 'is neither a destination nor a file of';
export const NO_RESOURCES = 'there are no resources';

// conf.d and recipes
export const EXPECTED_DURATION = 'expected a duration such as';
export const EXPECTED_STRINGS = 'expected a list of strings';
export const EXPECTED_TABLES = 'must be a list of tables';
export const EXPECTED_TEXT = 'expected text in quotes, such as';
export const BAD_SIGNAL = 'is not a signal';
export const BAD_HEADER = 'is not a header';
export const BAD_REGEXP = 'not a valid regular expression';
export const DOUBLE_STAR = 'matches only one level';
export const SRC_OUTSIDE = 'must be a file under';
export const DEBOUNCE_AND_WAIT = 'debounce and wait both set the debounce window';
export const UNKNOWN_RECIPE = 'there is no recipe for the service';
export const UNKNOWN_PLACEHOLDER = 'is not a setting';
export const SIGNAL_WITHOUT_PROOF = 'a signal has no exit code';
export const RELOAD_CMD_PER_FILE = 'reload_cmd applies to the whole service, not to one file';

// Reading files and keys
export const DEST_NOT_REGULAR = 'is not a regular file but a directory, a device, a pipe or a socket';
export const NOT_REGULAR = 'not a regular file';
export const DANGLING_LINK = 'a link to a file that does not exist';
export const EMPTY_FILE = 'the file is empty';
export const FILE_TOO_LONG = 'longer than the maximum of';
export const NOT_UTF8 = 'not UTF-8 text: save the file in that encoding';
export const STILL_BEING_WRITTEN = 'a process is still writing it';
export const DUPLICATE_IN_LINE = 'is already in line';
export const VALUE_AND_CHILDREN = 'has both a value and children';
export const BAD_LIST_ITEM = 'expected the fields key and value, or a map of keys at the top';
export const KEYS_FORBIDDEN = 'may not read the keys under';
export const FUTURE_REVISION = 'is in the future: the newest is';

// Templates
export const UNKNOWN_TEMPLATE = 'there is no template';
export const OUTSIDE_KEYS = 'lies outside the keys of';
export const ADD_SLASH = 'begin it with a slash';
export const NEVER_MATCHES = "can't match any key";
export const FIELD_AND_FUNCTION = 'is both a field and a function';
export const LOST_VALUE = 'counts as false, so it is left out';
export const COMPARED_WITH_NUMBER = "can't be compared with the number";
export const EXPECTED_INTEGER = 'a whole number was expected';
export const BAD_LIST_INDEX = 'indexed by a whole number';
export const BAD_VALUE = 'its value must be';
export const OUTPUT_TOO_LONG = 'exceeds its limit of';
export const OUT_OF_MEMORY = "exceeded the renderer's memory limit";
export const DNS_UNANSWERED = 'no answer from DNS';
export const FILE_KEPT = 'the existing file is kept';

// The renderer
export const RENDERER_DOWN = 'the renderer is not running';
export const SOURCE_LOST = 'the source is lost';
export const FILES_STAY = 'files stay as they are';
export const KEYS_NOT_LOADED = 'the keys are not loaded yet';
export const UNKNOWN_DEST = 'no resource has dest';
export const HOOK_BLOCKED = 'a hook is blocked';
export const WAITING_FOR_BACKEND = 'waiting for the backend';
export const WAITING_FOR_KEYS = 'waiting for the keys';

// Services
export const SUPERVISED_STARTED = 'started the supervised command';
export const STARTS_WITH_OLD_FILES = 'starts with the last good files';
export const PROBE_STILL_FAILS = 'the probe fails as it did before';
export const SERVICE_RELOAD_FAILED = 'its reload failed';
export const NO_PID_FILE = 'no process has written the PID file';
export const STOPPED_AT_CHANGE = "it wasn't running when the file changed";
export const ADD_POLKIT_RULE = 'add a polkit rule';
export const SOCKET_IN_USE = 'another process listens on';
export const SOCKET_FORBIDDEN = "no permission to use HAProxy's socket";
export const SERVERS_UPDATED = 'servers without a reload';
export const UPDATE_FAILED = "can't change the running process";
export const UPDATE_TIMED_OUT = "changing the running process didn't finish within";

// confetctl
export const NOTHING_CHANGED = 'no file changed: all match the keys of revision';
export const RENDERER_AT_REVISION = 'the renderer has the keys of revision';
export const STORE_AT_REVISION = 'the store is only at revision';
export const NO_RENDERER = 'this server renders no files';
export const NOTHING_TO_ACCEPT = 'nothing to accept';
export const UNKNOWN_TARGET = 'has no file or hook';
export const CONCURRENT_CHANGE = 'nothing was written, because keys were changed meanwhile';
export const DRAIN_UNVERIFIED = 'is unverified, because no load balancer had';

// Permissions
export const HIDDEN_FROM_USER = 'which this user may not see';
export const REVEAL_FORBIDDEN = '--reveal is for root';
export const ROOT_ONLY = 'only root or its own account';

// Listeners, proxies and TLS
export const PORT_IN_USE = 'the port is in use';
export const EXPOSED_PORT = 'open to the network';
export const CONNECTIONS_CUT = 'did not end in time';
export const BODY_TOO_LONG = "the request's body is longer than";
export const NO_RESPONSE = 'did not respond within';
export const PROXY_CUT_OFF = "this proxy can't reach any member";
export const STILL_A_PROXY = 'continues as a proxy';
export const NEEDS_CLIENT_CERTIFICATE = 'requires a client certificate';
export const UNTRUSTED_CERTIFICATE = 'not signed by a trusted CA';
export const NO_PRIVATE_KEY = 'contains no private key';
export const KEY_MISMATCH = 'is not the key of';
export const NO_TLS = 'does not use TLS';
export const TLS_FILES_KEPT = 'the previous TLS files stay in use';

// The store
export const DIRECTORY_LOCKED = 'is in use by another confetd';
export const DISK_FULL = 'the disk is too full';
export const STORE_FULL = 'the store is full';
export const STORE_FROZEN = 'the store is frozen';
export const NEW_MEMBER = 'this member is new';
export const UNTIL_CAUGHT_UP = 'until this member has caught up with its cluster';
export const MEMBER_REMOVED = 'was removed from the cluster';

// Common to several reasons
export const ROLLED_BACK = 'it was rolled back';
export const KEPT_UNTIL_START = 'The file stays as it is';

export function portUsedBy(port: number, owner: string): string {
  return `port ${port} is in use by ${owner}`;
}

/** The headline of the web page. */
export function allUpToDate(files: number, hosts: number): string {
  return `All ${files} files are up to date on ${hosts} hosts`;
}
