import { Readable, Writable } from 'node:stream';
import { expect, test } from 'vitest';
import { answerRemovedLogs, type RemovedLogsOptions, removedLogsPath } from './removed-logs.ts';

const podOf = (name: string) => ({
  ...{ namespace: 'shop', name, uid: name, labels: {}, id: `shop_${name}`, containers: ['main'], removedAtMs: 1 },
});
const options = {
  // Authorizes the caller to read the logs of one pod only.
  api: {
    async authorize(_: unknown, { name }: { name?: string }) {
      if (name !== 'web-1') throw new Error('forbidden');
    },
  },
  client: {
    list: async () => ({
      items: [
        {
          metadata: { name: 'node-1' },
          status: {
            addresses: [{ type: 'InternalIP', address: '192.0.2.1' }],
            daemonEndpoints: { kubeletEndpoint: { Port: 10250 } },
          },
        },
      ],
    }),
  },
  agents: {
    get: async (_: unknown, { path }: { path: string }) =>
      Readable.from([path === '/removedLogs' ? JSON.stringify([podOf('web-1'), podOf('web-2')]) : 'its log']),
  },
} as unknown as RemovedLogsOptions;

async function ask(path: string): Promise<string> {
  let text = '';
  const write = (chunk: Buffer, _: string, done: () => void) => {
    text += chunk;
    done();
  };
  const response = Object.assign(new Writable({ write }), { writeHead: () => undefined });
  const sendJson = async (_: number, body: object) => {
    text = JSON.stringify(body);
  };
  const url = new URL(`https://master${removedLogsPath}${path}`);
  await answerRemovedLogs(options, { url, context: { user: { name: 'eve' } }, sendJson, response } as never);
  return text;
}

test("permission to read one pod's log gives no access to another's", async () => {
  expect(await ask('/node-1/shop_web-1/main?namespace=shop&name=web-1')).toBe('its log');
  await expect(ask('/node-1/shop_web-2/main?namespace=shop&name=web-1')).rejects.toThrow('has no log of that pod');
  await expect(ask('/node-1/shop_web-2/main?namespace=shop')).rejects.toThrow('forbidden');
  await expect(ask('/node-1/%E0/main?namespace=shop&name=web-1')).rejects.toThrow('not properly encoded');
  expect(await ask('?namespace=shop&name=web-1')).not.toContain('web-2');
});
