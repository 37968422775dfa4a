/**
 * Checks the tables in docs/reference/configuration.md, which are generated from the field definitions. `vitest -u`
 * regenerates them.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { loadBalancerFields } from '../lb/config-fields.ts';
import { describeFields } from '../lib/config/describe-fields.ts';
import { readConfig } from '../lib/config/read-config.ts';
import { agentFields } from '../node-agent/config-fields.ts';
import { masterFields } from './config-fields.ts';

const root = join(import.meta.dirname, '../..');
const page = join(root, 'docs/reference/configuration.md');
const files = { 'master.json': masterFields, 'agent.json': agentFields, 'lb.json': loadBalancerFields };

test('the reference page lists every field of every configuration file', async () => {
  let text = readFileSync(page, 'utf8');
  for (const [name, fields] of Object.entries(files)) {
    const begin = `<!-- fields of ${name} -->\n`;
    const start = text.indexOf(begin) + begin.length;
    expect(start, `${page} lacks the line ${begin}`).toBeGreaterThan(begin.length);
    text = `${text.slice(0, start)}\n${describeFields(fields)}\n\n${text.slice(text.indexOf('<!-- end -->', start))}`;
  }
  await expect(text).toMatchFileSnapshot(page);
});

test.each(Object.entries(files))('the example %s has no unknown fields', (name, fields) => {
  const unknown: string[] = [];
  const file = join(root, 'examples/systemd', name);
  // The example's certificate files do not exist.
  expect(() => readConfig(file, fields, (message) => unknown.push(message))).toThrow(/^[^;]*which does not exist/);
  expect(unknown).toEqual([]);
});
