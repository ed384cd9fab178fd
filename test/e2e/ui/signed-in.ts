import type { Daemon } from '../../support/daemon.js';
import { type OpenPage, openPage } from './browser.js';

/** Hashing a password takes long on a busy machine. */
export const PATIENT = ['--command-timeout', '60s'];

/** Opens the page and signs in. `at` is the part of the address after the path. */
export async function signedIn(daemon: Daemon, user: string, password: string, at = ''): Promise<OpenPage> {
  const opened = await openPage(`${daemon.url}/ui${at}`);
  await opened.page.getByLabel('User').fill(user);
  await opened.page.getByLabel('Password').fill(password);
  await opened.page.getByRole('button', { name: 'Sign in' }).click();
  return opened;
}
