import { expect, test } from 'vitest';
import { parseRepository } from './repository.ts';

test.each([
  ['team/app', { namespace: 'team', name: 'app' }],
  ['team/group/my_app-1.x', { namespace: 'team', name: 'group/my_app-1.x' }],
  ['app', { namespace: 'default', name: 'app' }],
])('parses %s into a namespace and a repository name', (text, repository) =>
  expect(parseRepository(text)).toEqual(repository),
);

test.each([
  ['Team/app', 'lower-case'],
  ['team//app', 'lower-case'],
  ['../app', 'lower-case'],
  ['my_team/app', '"my_team" is not a valid namespace name'],
  [`${'a'.repeat(64)}/app`, 'not a valid namespace name'],
  [`team/${'a'.repeat(300)}`, '200 characters'],
])('%s is refused', (text, why) => expect(() => parseRepository(text)).toThrow(why));
