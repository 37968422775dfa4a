/**
 * Blocks ports with a firewall for two minutes. No master may set its data aside, and the cluster must recover without
 * operator action. The cases mostly wait, so each combination of masters and direction runs concurrently on its own
 * cluster.
 */
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Cluster, type Member, waitFor } from '../support/cluster.ts';
import { SteadyWriter } from '../support/writer.ts';

const blockedMs = 120_000;
const healTimeoutMs = 150_000;
const table = 'inet trimast-test-ports';
const cases = [1, 2].flatMap((count) =>
  ['inbound', 'both ways'].map((direction) => ({ count, direction, cluster: new Cluster() })),
);

beforeAll(async () => {
  for (const { cluster } of cases) await cluster.up('--workers', '0');
});
afterAll(async () => {
  await Promise.all(cases.map(({ cluster }) => cluster.destroy()));
});

function nft(cluster: Cluster, master: Member, script: string): void {
  const { members } = JSON.parse(readFileSync(join(cluster.dir, 'cluster.json'), 'utf8')) as {
    members: { name: string; namespace: string }[];
  };
  const { namespace } = members.find(({ name }) => name === master.name)!;
  execFileSync('ip', ['netns', 'exec', namespace, 'nft', '-f', '-'], { input: script });
}

/**
 * Returns the nftables rules that block a port. The port of the lifeline (the connection that detects a peer's exit) is
 * random here, so its rule matches every port except the known ones.
 */
function rules({ ports }: Member, port: string, direction: string): string {
  const { api, grpc, raft } = ports;
  const match =
    port in ports ? ports[port] : `!= { ${api}, ${grpc}, ${raft} } tcp sport != { ${api}, ${grpc}, ${raft} }`;
  const chains = (direction === 'inbound' ? ['input'] : ['input', 'output']).map(
    (hook) => `chain ${hook} {\ntype filter hook ${hook} priority 0\ntcp dport ${match} drop\n}\n`,
  );
  return `table ${table} {\n${chains.join('')}}\n`;
}

/** Waits until all three masters are ready and have the same state, and returns them with the leader in the middle. */
function healthy(cluster: Cluster): Promise<Member[]> {
  const probe = async () => {
    await sleep(2_000);
    const masters = (await cluster.status()).members.filter(({ kind }) => kind === 'master');
    const leader = masters.find((master) => master.leader);
    if (!leader || masters.some(({ stateHash }) => stateHash !== leader.stateHash)) return undefined;
    for (const { address, ports } of masters)
      await cluster.kubectl(`--server https://${address}:${ports.api} get --raw /readyz`);
    return masters.filter((master) => master !== leader).toSpliced(1, 0, leader);
  };
  return waitFor('three ready and equal masters', probe, healTimeoutMs);
}

describe.each(['raft', 'grpc', 'api', 'etcd and lifeline'])(
  '%s port',
  { timeout: 2 * (blockedMs + healTimeoutMs) },
  (port) => {
    test.concurrent.each(cases)(
      'blocked $direction on $count of three masters: the cluster recovers, sets no data aside and loses no acknowledged write',
      async ({ cluster, count, direction }) => {
        const blocked = (await healthy(cluster)).slice(0, count);
        const prefix = port.replaceAll(' ', '-');
        const writer = new SteadyWriter(cluster.kubeconfig, 'default', prefix, 1);
        for (const master of blocked) {
          // Waits, so that the first blocked master falls behind before blocking the second one breaks the quorum.
          await sleep(7_000);
          nft(cluster, master, rules(master, port, direction));
        }
        await sleep(blockedMs);
        for (const master of blocked) nft(cluster, master, `delete table ${table}\n`);
        const { acknowledged } = await writer.stop();

        for (const { name } of await healthy(cluster))
          expect(
            readdirSync(join(cluster.dir, 'data', name)).filter((file) => /^(corrupt-|REBUILD)/.test(file)),
          ).toEqual([]);
        if (port === 'raft')
          expect(readFileSync(join(cluster.dir, 'logs', `${blocked[0]!.name}.log`), 'utf8')).toContain('stood still');
        await cluster.kubectl(`create configmap after-${prefix}`);
        const stored = (await cluster.kubectl('get configmaps -o name')).split('\n');
        expect(acknowledged).not.toEqual([]);
        expect(acknowledged.filter((name) => !stored.includes(`configmap/${name}`))).toEqual([]);
      },
    );
  },
);
