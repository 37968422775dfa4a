/** @deprecated A released import path. Use src/server/certificates/renewer.ts. */

export * from './renewer.ts';
export { CertificateRenewer as Caretaker, type CertificateRenewerOptions as CaretakerOptions } from './renewer.ts';
