// Recognizes secrets without any setting. The renderer, confetctl and the web page share these rules.

/** The last word begins after a character that is no letter, or at a change of case. */
const SECRET_NAME =
  /(?:(?<![A-Za-z])(?:password|secret|token)|Password|Secret|Token|(?<![A-Z])(?:PASSWORD|SECRET|TOKEN))$/;

/** Whether the name of a key or a variable ends in the word password, secret or token, as `apiToken` does. */
export function isSecretName(name: string): boolean {
  return SECRET_NAME.test(name);
}

/** Whether a text has a PEM private key of any kind. Its lines don't matter, since they may be indented or escaped. */
export function hasPrivateKey(text: { includes(part: string): boolean } | undefined): boolean {
  return text?.includes('PRIVATE KEY-----') === true;
}

/** Whether a key's name or its value suggests a secret. */
export function isSecretPair({ key, value }: { readonly key: string; readonly value: string }): boolean {
  return isSecretName(key) || hasPrivateKey(value);
}
