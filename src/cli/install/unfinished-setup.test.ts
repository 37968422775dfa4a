import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { MachinePaths } from './machine-paths.ts';
import { UnfinishedSetup } from './unfinished-setup.ts';

let paths: MachinePaths;
const options = { name: 'a', worker: true, token: 'first' };
const setup = (command = 'init', given: object = options) => new UnfinishedSetup<string>(paths, command, given);

beforeEach(() => {
  paths = new MachinePaths(mkdtempSync(join(tmpdir(), 'setup-')));
});
afterEach(() => rmSync(paths.root, { recursive: true }));

test('only the same command continues an interrupted setup, also with a new token', () => {
  setup().record('plan');
  expect(setup('init', { token: 'second', worker: true, name: 'a', san: undefined }).plan).toBe('plan');
  expect(setup('join').plan).toBeUndefined();
  expect(setup('init', { ...options, fromBackup: 'file' }).plan).toBeUndefined();
});

test('the record survives a continued run that fails, and is removed on success', async () => {
  setup().record('plan');
  await expect(setup().run(() => Promise.reject(new Error('no')))).rejects.toThrow('no');
  expect(setup().plan).toBe('plan');
  await setup().run(async () => undefined);
  expect(setup().plan).toBeUndefined();
});

test('a first run that fails removes its record', async () => {
  const first = setup();
  const fail = async () => {
    first.record('plan');
    throw new Error('no');
  };
  await expect(first.run(fail)).rejects.toThrow('no');
  expect(setup().plan).toBeUndefined();
});

test('a record of format 1 is read', () => {
  const request = '283a88d05d61ca35c80a5a4795adc79dec3162d71d41f675e9c3ac20f69acd81';
  mkdirSync(paths.configDir, { recursive: true });
  writeFileSync(join(paths.configDir, 'setup.json'), JSON.stringify({ version: 1, request, plan: 'plan' }));
  expect(setup().plan).toBe('plan');
});
