import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';

const program = `
import { createLogger, lastWords } from ${JSON.stringify(join(import.meta.dirname, 'logger.ts'))};
const logger = createLogger('test').child({ part: 'p' });
const round = Number(process.env.ROUND);
lastWords(logger).error({ round }, 'the end');
const env = { ...process.env, ROUND: String(round + 1) };
if (round < 20) process.execve(process.execPath, [process.execPath, ...process.execArgv], env);
`;

test('writes the last log line even if the process image is replaced immediately', () => {
  const args = ['--no-warnings', '--input-type=module', '--eval', program];
  const output = execFileSync(process.execPath, args, { env: { ...process.env, ROUND: '1' } }).toString();
  const lines = output.trim().split('\n');
  expect(lines.map((line) => JSON.parse(line).round)).toEqual(Array.from({ length: 20 }, (_, at) => at + 1));
  expect(JSON.parse(lines[0]!)).toMatchObject({ component: 'test', part: 'p', msg: 'the end', level: 50 });
});
