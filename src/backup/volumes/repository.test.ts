import { expect, test } from 'vitest';
import { repositoryOf } from './repository.ts';
import { errorText } from './restic.ts';

const spec = { to: 's3://bucket/prod/', s3: { endpoint: 'https://s3.example' }, schedule: '1h', keep: { last: 1 } };
const data = { RESTIC_PASSWORD: btoa('hush'), AWS_ACCESS_KEY_ID: btoa('key'), AWS_SECRET_ACCESS_KEY: btoa('secret') };

test('a bucket needs access keys, which appear neither in the repository URL nor in error messages', () => {
  const repository = repositoryOf(spec, { data });
  expect(repository.url).toBe('s3:https://s3.example/bucket/prod/volumes');
  expect(errorText('{"message":"key, secret or hush is wrong"}', repository)).toBe('***, *** or *** is wrong');
  expect(() => repositoryOf(spec, { data: { ...data, AWS_ACCESS_KEY_ID: '' } })).toThrow('has no AWS_ACCESS_KEY_ID');
});
