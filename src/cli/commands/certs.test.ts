import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { ApiError } from '../../api/status.ts';
import { authorityDropOld, authorityFollow } from './certs.ts';

const send = vi.hoisted(() => vi.fn());
vi.mock('../reach/index.ts', () => ({ reachCluster: () => ({ api: async () => ({}) }) }));
vi.mock('../../client/https-transport.ts', () => ({
  HttpsTransport: class {
    send = send;
    close = () => undefined;
  },
}));

const forbidden = new ApiError('Forbidden', 'only administrators may make this request');
const done = Buffer.from(JSON.stringify({ authorities: [] }));

beforeEach(() => {
  vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  send.mockReset().mockResolvedValue(done);
});
afterEach(() => vi.restoreAllMocks());

it('"certs authority follow" fails if its first request is forbidden', async () => {
  send.mockRejectedValueOnce(forbidden);
  await expect(authorityFollow({})).rejects.toBe(forbidden);
});

it('"certs authority drop-old" retries after a Forbidden response once its first request was accepted', async () => {
  send.mockResolvedValueOnce(done).mockRejectedValueOnce(forbidden);
  await authorityDropOld({});
  expect(send).toHaveBeenCalledTimes(3);
});
