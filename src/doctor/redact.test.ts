import { expect, it } from 'vitest';
import { redactLog } from './redact.ts';

it.each([
  '-----BEGIN EC PRIVATE KEY-----\ncanary\n-----END EC PRIVATE KEY-----',
  `join with worker.abcdefgh.${'canary'.repeat(4)}.${'a'.repeat(52)}`,
  'Authorization: Bearer canary-canary',
  'refused eyJhbGci.canary.sig',
  'GET https://user:canary@example.org/?sig=canary',
  'AWS_SECRET_ACCESS_KEY=canary',
  '{"oidc":[{"clientSecret":"a canary"}],"headers":{"x-team":"canary"}}',
  'on node "a": pre hook in pod "db-0", container "db": exit status 2: + mysqldump -pcanary',
  'cut off: {"password": "a \\" canary", "b',
])('redactLog hides %j, also within a JSON record', (text) => {
  expect(redactLog(text)).not.toContain('canary');
  expect(redactLog(JSON.stringify({ msg: text }))).not.toContain('canary');
});

it('redactLog keeps file paths, URLs without credentials and stack traces', () => {
  const log = '{"keyFile":"/etc/a.key","msg":"https://192.0.2.1:6443/readyz failed"}\n    at main\n';
  expect(redactLog(log)).toBe(log);
});
