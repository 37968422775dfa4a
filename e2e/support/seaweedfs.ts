/** Runs SeaweedFS as the S3 server for a set of machines, inside their isolated network. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdirSync, openSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createCa, issueCertificate } from '../../src/pki/certificate-authority.ts';
import { waitFor } from './cluster.ts';
import type { MachineSet } from './machines/machine-set.ts';
import { gateway } from './machines/network.ts';

export const s3Endpoint = `https://${gateway}:8333`;
export const s3Keys = { AWS_ACCESS_KEY_ID: 'test-access-key', AWS_SECRET_ACCESS_KEY: 'test-secret-key' } as const;

/**
 * Starts the server, whose CA certificate is `ca.crt` in `folder`. `others` maps additional access key IDs, which share
 * the same secret, to their allowed actions. Once the bucket exists, resolves to a function that stops the server.
 */
export async function startSeaweed(
  machines: MachineSet,
  folder: string,
  bucket: string,
  others: Readonly<Record<string, readonly string[]>> = {},
): Promise<() => Promise<void>> {
  mkdirSync(folder);
  const identities = Object.entries({ [s3Keys.AWS_ACCESS_KEY_ID]: ['Admin'], ...others }).map(([name, actions]) => ({
    name,
    actions,
    credentials: [{ accessKey: name, secretKey: s3Keys.AWS_SECRET_ACCESS_KEY }],
  }));
  const config = join(folder, 's3.json');
  writeFileSync(config, JSON.stringify({ identities }));
  const ca = await createCa('s3');
  const pair = await issueCertificate(ca, { commonName: 's3', organizations: [], usages: ['server'], ips: [gateway] });
  const files = { 'ca.crt': ca.certificatePem, 's3.crt': pair.certificatePem, 's3.key': pair.keyPem };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  const [program, ...args] = machines.asClient([
    ...['weed', 'server', `-dir=${folder}`, `-ip=${gateway}`, '-s3', `-s3.config=${config}`, '-s3.port.iceberg=0'],
    ...[`-s3.cert.file=${folder}/s3.crt`, `-s3.key.file=${folder}/s3.key`],
    ...['-master.telemetry=false', '-master.volumeSizeLimitMB=256', '-volume.max=30'],
  ]);
  const log = openSync(join(folder, 'log'), 'w');
  const server = spawn(program!, args, { cwd: folder, stdio: ['ignore', log, log] });
  closeSync(log);
  const ended = once(server, 'exit');
  const stop = async () => {
    server.kill('SIGKILL');
    await ended;
  };
  const user = `${s3Keys.AWS_ACCESS_KEY_ID}:${s3Keys.AWS_SECRET_ACCESS_KEY}`;
  const curl = ['curl', '-sfm10', '--noproxy', '*', '--aws-sigv4', 'aws:amz:us-east-1:s3', '--user', user];
  const create = async () =>
    (await machines.client(...curl, '--cacert', join(folder, 'ca.crt'), '-XPUT', `${s3Endpoint}/${bucket}`)).code === 0;
  await waitFor(`SeaweedFS (see ${folder}/log)`, create, 120_000).catch(async (error: unknown) => {
    await stop();
    throw error;
  });
  return stop;
}
