import { mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { silentLogger } from '../../lib/logger.ts';
import { MasterList } from './master-list.ts';

let folder: string;
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'trimast-masters-'));
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

test('MasterList prefers learned masters to configured ones, also after a restart, and stores them with mode 0600', () => {
  const file = join(folder, 'data/masters.json');
  const list = new MasterList(['a:1', 'b:1'], file, silentLogger);
  let changes = 0;
  const forget = list.onChange(() => changes++);
  list.learn(['c:1', 'b:1']);
  list.learn(['b:1', 'c:1']);
  list.learn([]);
  expect(changes).toBe(1);
  forget();
  const order = list.orderFor('n');
  expect(order.slice(0, 2).toSorted()).toEqual(['b:1', 'c:1']);
  expect(order.slice(2)).toEqual(['a:1']);
  expect(new MasterList(['a:1', 'b:1'], file).orderFor('n')).toEqual(order);
  expect(statSync(file).mode & 0o777).toBe(0o600);
  expect(statSync(join(folder, 'data')).mode & 0o777).toBe(0o700);
});

test('MasterList uses the configured masters if its file is invalid', () => {
  const file = join(folder, 'broken.json');
  for (const content of ['{', '{"a": 1}', '["no address"]']) {
    writeFileSync(file, content);
    expect(new MasterList(['a:1'], file).orderFor('n')).toEqual(['a:1']);
  }
});
