import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads';

/**
 * The umask with which confetd was started. It is read once, and inherited by the threads that start afterwards, because
 * Node.js reads it by changing it, and the main thread changes it while it creates a socket.
 */
export function initialUmask(): number {
  const known = getEnvironmentData('umask');
  const umask = typeof known === 'number' ? known : process.umask();
  setEnvironmentData('umask', umask);
  return umask;
}
