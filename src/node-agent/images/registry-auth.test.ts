import { describe, expect, it } from 'vitest';
import { secretCredentials } from './registry-auth.ts';
import { matchesRegistry } from './registry-pattern.ts';

const encode = (text: string) => Buffer.from(text).toString('base64');
const modern = (auths: object) => ({ data: { '.dockerconfigjson': encode(JSON.stringify({ auths })) } });
const auths = (image: string, secrets: Parameters<typeof secretCredentials>[1]) =>
  secretCredentials(image, secrets).map(({ auth }) => auth);

describe('secretCredentials', () => {
  it("finds the credentials for an image's registry in both secret formats, and skips a malformed secret", () => {
    const secrets = [
      { data: { '.dockerconfigjson': encode('not json') } },
      modern({
        'https://r.example/v1/': { auth: encode('user:a:b') },
        'index.docker.io': { username: 'hub', password: 'p' },
      }),
      { data: { '.dockercfg': encode(JSON.stringify({ 'old.example:5000': { username: 'old', password: 'q' } })) } },
    ];
    expect(auths('r.example/app:1', secrets)).toEqual([{ username: 'user', password: 'a:b' }]);
    expect(auths('busybox', secrets)).toEqual([{ username: 'hub', password: 'p' }]);
    expect(auths('old.example:5000/app', secrets)).toEqual([{ username: 'old', password: 'q' }]);
    expect(auths('other.example/app', secrets)).toEqual([]);
  });

  it('returns all matching credentials, most specific first, and names the source secret', () => {
    const entries = { '*.example': 'any', 'r.example/team': 'team', 'r.example': 'host', 'r.example/other': 'other' };
    const secret = {
      metadata: { namespace: 'default', name: 'pull', uid: 'u1' },
      ...modern(Object.fromEntries(Object.entries(entries).map(([key, username]) => [key, { username }]))),
    };
    const found = secretCredentials('r.example/team/app:1', [secret]);
    expect(found.map(({ auth }) => auth.username)).toEqual(['team', 'host', 'any']);
    expect(found[0]?.secret).toEqual({ namespace: 'default', name: 'pull', uid: 'u1' });
  });
});

describe('matchesRegistry', () => {
  it('matches globs within a label, the exact port, and a path prefix', () => {
    expect(matchesRegistry('*.dkr.ecr.*.amazonaws.com', '1.dkr.ecr.eu-1.amazonaws.com/app')).toBe(true);
    expect(matchesRegistry('*.example', 'a.b.example/app')).toBe(false);
    expect(matchesRegistry('r.example', 'r.example:5000/app')).toBe(false);
    expect(matchesRegistry('r-*.example:5000/te', 'r-1.example:5000/team/app@sha256:00')).toBe(true);
    expect(matchesRegistry('*.docker.io', 'busybox')).toBe(false);
    expect(matchesRegistry('docker.io/library', 'busybox')).toBe(true);
  });
});
