import { afterEach, expect, test, vi } from 'vitest';
import { ApiError } from '../../api/status.ts';
import { asApiError } from '../../client/https-transport.ts';
import { createCa, issueCertificate } from '../../pki/certificate-authority.ts';
import { explainFailure, isRefusal } from './explain-failure.ts';

afterEach(() => vi.useRealTimers());

const failed = (code: string) =>
  asApiError(Object.assign(new Error('raw'), { code }), { method: 'GET', path: '/debug/status' });

test('explains connection, certificate and timeout errors', () => {
  expect(explainFailure(failed('ECONNREFUSED'))).toContain('it is not started');
  expect(explainFailure(failed('SELF_SIGNED_CERT_IN_CHAIN'))).toContain('another CA');
  expect(explainFailure(new ApiError('Timeout', 'GET /x: no answer within 1500 ms'))).toBe('no answer within 1500 ms');
  expect(explainFailure(failed('EXOTIC'))).toBe('raw');
  expect([failed('ECONNREFUSED'), failed('DEPTH_ZERO_SELF_SIGNED_CERT')].map(isRefusal)).toEqual([false, true]);
});

test('explains a rejected client certificate as expired or from another cluster', async () => {
  const request = { commonName: 'jane', organizations: [], usages: ['client'], days: 1 } as const;
  const { certificatePem: cert } = await issueCertificate(await createCa('test'), request);
  const refused = new ApiError('Unauthorized', 'Unauthorized');
  expect(isRefusal(refused)).toBe(true);
  expect(explainFailure(refused, { cert })).toContain('belongs to another cluster');
  vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 2 * 86_400_000 });
  expect(explainFailure(refused, { cert })).toContain('our certificate expired on');
});
