// Recognizes the files of certificates and keys, without parsing them.

export const MAX_PEM_BYTES = 1 << 20;

export const isPem = (file: Buffer): boolean => file.includes('-----BEGIN ');
export const hasCertificate = (pem: string): boolean => pem.includes('CERTIFICATE-----');
export const hasPrivateKey = (pem: string): boolean => pem.includes('PRIVATE KEY-----');
