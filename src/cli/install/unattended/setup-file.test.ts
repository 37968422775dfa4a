import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { createPresharedToken, formatPresharedToken } from '../../../server/join/preshared-token.ts';
import { describeError } from '../../cli-error.ts';
import { hostOptions, readSetupFile } from './setup-file.ts';

const folder = mkdtempSync(join(tmpdir(), 'trimast-setup-file-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const preshared = createPresharedToken('master', Date.parse('2020-01-02T03:04:05.678Z'));
const token = formatPresharedToken(preshared);
const valid = { masters: ['10.0.0.11', '10.0.0.12'], token };

function read(content: object | string) {
  const file = join(folder, 'setup.json');
  writeFileSync(file, typeof content === 'string' ? content : JSON.stringify(content));
  return readSetupFile(file);
}

function problem(content: object | string): string {
  try {
    read(content);
    return 'none';
  } catch (error) {
    return describeError(error);
  }
}

test("a host's default address is its entry in masters", () => {
  expect(token).toMatch(/^master\.\w{8}\.\w{24}\.20200102T030405Z$/);
  expect(hostOptions(read(valid), ['192.0.2.1', '10.0.0.12']).address).toBe('10.0.0.12');
  expect(hostOptions(read(valid), ['10.0.0.21']).address).toBeUndefined();
});

test.each([
  [{ masters: [] }, 'masters is [], but must be a non-empty list'],
  [{ masters: ['m1'] }, '"m1" is not an IP address'],
  [{ masters: ['fd00::1', 'fd00:0::1'] }, 'listed twice'],
  [{ token: 'hunter2' }, 'token is incomplete or malformed'],
  [{ token: token.replace('20200102', '20201302') }, 'token is incomplete or malformed'],
  [{ token: token.replace('20200102', '29990102') }, 'expires in more than a year'],
  [{ token: token.replace(preshared.secret, 'secret'.repeat(4)) }, 'secret is not random'],
  [{ cluster: { workerToken: token } }, 'generate --worker'],
  [{ wait: 'long' }, 'must be a duration'],
  [{ externalAddress: '127.0.0.1' }, 'no client can reach'],
  [{ externalAdress: '203.0.113.1' }, 'did you mean externalAddress?'],
  [{ agent: { overlay: 'always' } }, 'add "worker": true'],
  [{ worker: true, agent: { taints: ['a=b:Sometimes'] } }, 'agent: taints'],
])('refuses the invalid file %#', (change, message) => expect(problem({ ...valid, ...change })).toContain(message));

test.each([
  ['unquoted', `{"token": ${token}}`],
  ['in a list', { ...valid, token: [token] }],
  ['among the masters', { ...valid, masters: [token] }],
  ['in a cut-off value', { ...valid, token: { aVeryLongNameThatShiftsTheValue: token } }],
  ['as a field name', { ...valid, [token]: true }],
])('an error does not show a token that is %s', (_, content) => {
  expect(problem(content)).toContain('master.[hidden]');
  expect(problem(content)).not.toContain(preshared.secret.slice(0, 5));
});
