// Recognizes secrets without any setting. The renderer, confetctl and the web page share these rules.

/** Matches a name in lower case, with a `_` between its words. `key` and `pass` also end many harmless names. */
const SECRET_NAME = new RegExp(
  `(?:password|(?:^|_)(?:${[
    '(?:api|app|auth|access|client)?(?:secret|token)|passwd|passphrase|dsn|secret_key_base',
    // `allow_credentials` and its like are switches of CORS.
    '(?<!(?:allow|with|supports)_)credentials?',
    '(?<!(?:proxy|cgi|wsgi|grpc|memcached|first|second|by)_)(?:db|pg|require)?pass',
    '(?<=._)pwd',
    '(?:api|secret|private|signing|access|encryption|master|auth|session|hmac|jwt|client|account|storage|shared|license)_?key|api_?keys',
  ].join('|')}))$`,
);
/** Rules out most names before they are split into words. */
const LAST_LETTERS = /(?:pass(?:word|wd|phrase)?|pwd|secret|token|keys?|dsn|credentials?|base)$/i;
/** The code of `A`. The keys of servers usually end in a digit. */
const FIRST_LETTER = 65;

/** The end of the name of a JSON field that has a text or a number. A placeholder of a template is no secret. */
const JSON_FIELD =
  /(?:ss|wd|word|phrase|secret|token|key|dsn|credentials?|base)(?="\s*:\s*(?:"(?!"|\{\{)|\d))/gi;
/** A URL, whose slashes JSON may escape, or the address of MySQL's driver for Go. */
const USER_WITH_PASSWORD = /:\\?\/\\?\/[^\s:/@"]*:(?!\{\{|\$\{)[^\s/@"]+@|^[^\s:/@"]+:[^\s@]+@(?:tcp|unix)\(/;
/** A password in Base64 may have a slash. A port or nginx's socket, followed by a path with an `@`, is no password. */
const PASSWORD_WITH_SLASH = /:\\?\/\\?\/(?!unix:)[\w.%-]*:(?!\d+\\?\/)[\w+=/\\]{1,200}@/;
/** A parameter of a URL or of a connection string. */
const PASSWORD_PARAMETER = /[?&; ][Pp]assword=(?!\{\{|\$\{)[^\s&;"]/;

/** PEM, PGP, and the identifier of the encrypted key in a PKCS #12 store. */
const PRIVATE_KEY = new RegExp(`PRIVATE KEY(?: BLOCK)?-----|${'\r\x01\f\n\x01\x02'}`);
/** `PRIVATE KEY-----` in Base64, at each of its three alignments, as in a kubeconfig or an encoded JSON document. */
const ENCODED_PEM = /UFJJVkFURSBLRVktLS0t|UklWQVRFIEtFWS0tLS0t|SVZBVEUgS0VZLS0t/;
/** How PEM, PGP and PKCS #12 begin in Base64. */
const ENCODED = /^(?:LS0tLS1CRUdJTi|MI[IAM])/;
/** No private key has fewer characters. */
const MIN_KEY_LENGTH = 16;

/** Whether the name of a key, a variable or a field is a usual one for a credential, as `apiToken` and `DB_PASS` are. */
export function isSecretName(numbered: string): boolean {
  const name = numbered.at(-2) === '_' ? numbered.replace(/_\d$/, '') : numbered;
  if (name.charCodeAt(name.length - 1) < FIRST_LETTER || !LAST_LETTERS.test(name)) return false;
  const words = name.replace(/[^A-Za-z]+|(?<=[a-z])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])/g, '_');
  // Laravel's variable is a secret, whereas `/app/key` may be anything.
  return SECRET_NAME.test(words.toLowerCase()) || name.endsWith('APP_KEY');
}

/** Whether a text has a PEM private key of any kind. Its lines don't matter, since they may be indented or escaped. */
export function hasPrivateKey(text: { includes(part: string): boolean } | undefined): boolean {
  return text?.includes('PRIVATE KEY-----') === true;
}

/** Whether a value has a private key of PEM, PGP or PKCS #12, or is the Base64 of one. */
export function isKeyMaterial(value: string): boolean {
  if (value.length < MIN_KEY_LENGTH) return false;
  return ENCODED_PEM.test(value) || PRIVATE_KEY.test(ENCODED.test(value) ? decodedIfBase64(value) : value);
}

function decodedIfBase64(value: string): string {
  try {
    return atob(value);
  } catch {
    return value;
  }
}

/** Whether a value has a private key, a URL or a connection string with a password, or a JSON field that is named like a credential. */
export function isSecretValue(value: string | undefined): boolean {
  return value !== undefined && (isKeyMaterial(value) || hasCredential(value));
}

function hasCredential(value: string): boolean {
  if (value.includes('@') && (USER_WITH_PASSWORD.test(value) || PASSWORD_WITH_SLASH.test(value))) return true;
  if (value.includes('assword=') && PASSWORD_PARAMETER.test(value)) return true;
  if (!value.includes('"')) return false;
  JSON_FIELD.lastIndex = 0;
  while (JSON_FIELD.test(value)) {
    const end = JSON_FIELD.lastIndex;
    if (isSecretName(value.slice(value.lastIndexOf('"', end - 1) + 1, end))) return true;
  }
  return false;
}

/** Whether a key's name or its value suggests a secret. */
export function isSecretPair({ key, value }: { readonly key: string; readonly value: string }): boolean {
  return isSecretName(key) || isSecretValue(value);
}
