/** @deprecated A released import path. Use src/server/certificates/certificate-api.ts. */

export * from './certificate-api.ts';
export { CertificateApi as CertificateOffice, type CertificateApiOptions as OfficeOptions } from './certificate-api.ts';
