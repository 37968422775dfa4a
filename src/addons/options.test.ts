import { generateKeyPairSync } from 'node:crypto';
import { expect, it } from 'vitest';
import { certificates } from './built-in/certificates.ts';
import { resolveOptions } from './options.ts';

const pem = generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' }).toString();
const resolve = (ca: string) => () => resolveOptions(certificates, { email: 'a@example.com', ca });

it.each([
  ['a private key', pem],
  ['a private key on one line', pem.replaceAll('\n', '')],
  ['the first lines of a private key', pem.slice(0, 60).replace('\n', ' ')],
  ['a file with several lines', 'user\npassword\n'],
])('the error for a malformed option does not quote %s', (_, value) => {
  expect(resolve(value)).toThrow(
    /^option ca: expected PEM .*FILE\); the value is not shown, because it may be secret$/,
  );
});

it('the error for a malformed option quotes a short value', () => {
  expect(resolve('ca.pem')).toThrow(/, got "ca.pem"$/);
});
