/**
 * Approves the client certificate requests of nodes, signs or fails approved requests for the built-in signers, and
 * deletes old requests.
 */

import { X509Certificate } from 'node:crypto';
import type { CertificateSigningRequest } from '../../api/generated/types/certificates-v1.ts';
import type { ControllerContext } from '../runtime/context.ts';
import { ControlLoop, type Runnable } from '../runtime/control-loop.ts';
import { gone } from '../runtime/gone.ts';
import { type ReleasedContext, ReleasedController } from '../runtime/released-classes.ts';
import { timestamp } from '../shared/time.ts';
import { isOver, planRequest } from './plan.ts';
import type { RequestedCertificate } from './signers.ts';

const workers = 2;
const sweepMs = 60_000;
const requests = { group: 'certificates.k8s.io', version: 'v1', resource: 'certificatesigningrequests' } as const;

export interface CertificateSigner {
  /** @throws Error if `pem` is not a PKCS #10 request */
  parse(pem: string): Promise<RequestedCertificate>;
  /** Signs the request and returns the certificate as PEM. */
  sign(pem: string, options: { usages: readonly string[]; durationMs: number; nowMs: number }): Promise<string>;
  /** Whether the requestor may create `certificatesigningrequests/SUBRESOURCE`. */
  mayRequest(request: CertificateSigningRequest['spec'], subresource: string): Promise<boolean>;
}

/** Without a signer, the controller only deletes old requests. */
export function certificatesController(context: ControllerContext, signer: CertificateSigner | undefined): Runnable {
  const { client } = context;
  const kind = { resource: requests, kind: 'CertificateSigningRequest' };
  const loop = new ControlLoop<CertificateSigningRequest>(context, kind);

  return loop.runs(workers, async (request) => {
    const { nowMs } = loop;
    if (isOver(request, expiryOf(request), nowMs)) {
      const { name, uid, resourceVersion } = request.metadata!;
      await gone(client.delete(requests, { name: name! }, { preconditions: { uid, resourceVersion } }));
      return undefined;
    }
    if (signer && !request.status?.certificate) await answer(signer, request, nowMs);
    // No watch event reports that a request has become old enough to delete, so check again later.
    return { requeueAfterMs: sweepMs };
  });

  async function answer(by: CertificateSigner, request: CertificateSigningRequest, nowMs: number): Promise<void> {
    const pem = Buffer.from(request.spec.request, 'base64').toString('latin1');
    const step = planRequest(request, await by.parse(pem));
    switch (step.kind) {
      case 'none':
        return;
      case 'approve-if-allowed': {
        if (!(await by.mayRequest(request.spec, step.subresource))) return;
        const message = 'Auto approving kubelet client certificate after SubjectAccessReview.';
        const approved = withCondition(request, 'Approved', 'AutoApproved', message, nowMs);
        await gone(client.update(requests, approved, 'approval'));
        return;
      }
      case 'fail': {
        const { status } = withCondition(request, 'Failed', 'SignerValidationFailure', step.message, nowMs);
        return loop.writeStatus(request, status);
      }
      case 'sign': {
        const certificate = await by.sign(pem, { ...step, nowMs });
        const encoded = Buffer.from(certificate).toString('base64');
        return loop.writeStatus(request, { ...request.status, certificate: encoded });
      }
    }
  }
}

function withCondition(
  request: CertificateSigningRequest,
  type: string,
  reason: string,
  message: string,
  nowMs: number,
): CertificateSigningRequest {
  const now = timestamp(nowMs);
  const condition = { type, status: 'True', reason, message, lastUpdateTime: now, lastTransitionTime: now };
  const conditions = [...(request.status?.conditions ?? []), condition];
  return { ...request, status: { ...request.status, conditions } };
}

function expiryOf({ status }: CertificateSigningRequest): number | undefined {
  if (!status?.certificate) return undefined;
  try {
    return Date.parse(new X509Certificate(Buffer.from(status.certificate, 'base64')).validTo);
  } catch {
    return undefined;
  }
}

/** @deprecated Use {@link certificatesController}. */
export class CertificatesController extends ReleasedController {
  constructor(context: ReleasedContext, signer: CertificateSigner | undefined) {
    super(context, (its) => certificatesController(its, signer));
  }
}
