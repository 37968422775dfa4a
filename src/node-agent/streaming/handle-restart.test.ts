import { expect, test } from 'vitest';
import { ApiError } from '../../api/status.ts';
import { handleRestart } from './handle-restart.ts';

function ask(restart: () => void): unknown {
  const said: string[] = [];
  const response = { writeHead: () => ({ end: (text: string) => void said.push(text) }) };
  handleRestart(restart, { method: 'POST' }, new URLSearchParams(), response as never);
  return JSON.parse(said.join(''));
}

test('the agent refuses a restart, with the reason, if it would fail to start again', () => {
  expect(ask(() => undefined)).toMatchObject({ restarts: true });
  const restart = () => {
    throw new Error('agent.json: masters is missing');
  };
  const refusal = { reason: 'Conflict', message: 'it would not start again: agent.json: masters is missing' };
  expect(() => ask(restart)).toThrow(expect.objectContaining(refusal));
  expect(() => ask(restart)).toThrow(ApiError);
});
