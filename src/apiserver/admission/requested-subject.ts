/** The names that a CertificateSigningRequest requests for its certificate. */
import type { CertificateSigningRequest } from '../../api/generated/types/certificates-v1.ts';
import { forbidden } from '../errors.ts';
import { objectOf } from './scope.ts';
import type { AdmissionRequest } from './types.ts';

export interface RequestedSubject {
  readonly commonNames: readonly string[];
  readonly organizations: readonly string[];
  readonly dnsNames: readonly string[];
}

/** @throws ApiError Forbidden if the PKCS #10 request in `spec.request` cannot be parsed */
export async function requestedSubject(request: AdmissionRequest): Promise<RequestedSubject> {
  // Imported lazily, because the library is large and rarely needed.
  await import('reflect-metadata');
  const { Pkcs10CertificateRequest, SubjectAlternativeNameExtension } = await import('@peculiar/x509');
  try {
    const pem = Buffer.from(objectOf<CertificateSigningRequest>(request).spec.request, 'base64').toString();
    const { subjectName, extensions } = new Pkcs10CertificateRequest(pem);
    const names = extensions.flatMap((one) =>
      one instanceof SubjectAlternativeNameExtension ? one.names.toJSON() : [],
    );
    return {
      commonNames: subjectName.getField('CN'),
      organizations: subjectName.getField('O'),
      dnsNames: names.filter(({ type }) => type === 'dns').map(({ value }) => value),
    };
  } catch (error) {
    throw forbidden(request.definition, request.name, `failed to parse CSR: ${(error as Error).message}`);
  }
}
