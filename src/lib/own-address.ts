import { networkInterfaces } from 'node:os';
import { isLoopback } from './address.ts';

/**
 * Whether an IP address belongs to this host.
 * @throws if the system doesn't list its interfaces.
 */
export function isAddressOfThisHost(address: string): boolean {
  const plain = address.replace(/^::ffff:(?=\d+\.)|%.*$/g, '');
  if (isLoopback(plain)) return true;
  return Object.values(networkInterfaces()).some((entries) => entries?.some((own) => own.address === plain));
}
