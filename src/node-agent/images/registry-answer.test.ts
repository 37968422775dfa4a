import { expect, it } from 'vitest';
import { isRegistryAway } from './registry-answer.ts';

const [tag, digest] = ['r.example/app:1', `r.example/app@sha256:${'1'.repeat(64)}`];
const resolve = (image: string) =>
  `failed to pull and unpack image "${image}": failed to resolve reference "${image}": `;

// The error texts of containerd 1.6, 1.7 and 2.1.
it.each([
  [
    tag,
    'failed to do request: Head "https://r.example/v2/app/manifests/1": dial tcp 10.0.0.1:443: connect: connection refused',
  ],
  [tag, 'failed to do request: Head "https://r.example/v2/app/manifests/1": dial tcp: lookup r.example: no such host'],
  [tag, 'pulling from host r.example failed with status code [manifests 1]: 503 Service Unavailable'],
  [tag, 'unexpected status from HEAD request to https://r.example/v2/app/manifests/1: 429 Too Many Requests'],
  [digest, `${digest}: not found`],
])('%s: treats the registry as unavailable: %s', (image, reason) => {
  expect(isRegistryAway(image, resolve(image) + reason)).toBe(true);
});

it.each([
  [tag, `${tag}: not found`],
  [tag, 'pulling from host r.example failed with status code [manifests 1]: 401 Unauthorized'],
  [digest, 'unexpected status from HEAD request to https://r.example/v2/app/manifests/1: 403 Forbidden'],
  [
    tag,
    'pull access denied, repository does not exist or may require authorization: authorization failed: no basic auth credentials',
  ],
])('%s: treats the error as a response from the registry: %s', (image, reason) => {
  expect(isRegistryAway(image, resolve(image) + reason)).toBe(false);
});
