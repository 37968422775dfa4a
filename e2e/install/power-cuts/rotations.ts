/** Power cuts in the rotations of the encryption key and of the CA. */
import { X509Certificate } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { expect } from 'vitest';
import type { Secret } from '../../../src/api/generated/types/core-v1.ts';
import { resources } from '../../../src/api/types.ts';
import { waitFor } from '../../support/cluster.ts';
import { appears, type Cut, changes, command, matching, prints } from './cut.ts';
import { type Lab, namespace, timeoutMs } from './lab.ts';

const pki = '/etc/trimast/pki';
/** Enough Secrets that their rewriting takes several batches. */
const leastSecrets = 300;
/** Rotates the key, and then prints the master's log until the rotation has ended in the background. */
const rotateAndFollow = `since=$(date +%s.%N); trimast encryption rotate
  sed -u '/dropped the old data keys/q' < <(journalctl -f -n all --since "@\${since%???}" -o cat -u trimast-master 2>&1)`;

interface EncryptionStatus {
  readonly kinds: readonly { readonly toDo: number }[];
  readonly dataKeys: readonly { readonly id: string }[];
}

export async function rotateKey(lab: Lab, cut: Cut): Promise<void> {
  const { m1 } = lab;
  await lab.ensureCluster();
  while (lab.objects.size < leastSecrets) await lab.addObjects();
  const status = async (): Promise<EncryptionStatus> =>
    JSON.parse(await lab.trimast('encryption', 'status', '-o=json'));
  const oldKey = (await status()).dataKeys[0]!.id;
  const names = [...lab.objects.keys()].sort();
  const isRewritten = async (fraction: number) => {
    const key = { namespace, name: names[Math.floor(fraction * (names.length - 1))]! };
    const version = () =>
      lab.api(async (client) => (await client.get<Secret>(resources.secrets, key)).metadata!.resourceVersion);
    const before = await version();
    return async (output: string) => output !== '' && (await delay(20).then(version)) !== before;
  };

  const { output } = await cut.interrupt(m1, () => command(m1, ['bash', '-ec', rotateAndFollow]), {
    'the new key is announced': prints('writes from now on'),
    'a third of the Secrets are rewritten': await isRewritten(1 / 3),
    'the last Secret is rewritten': await isRewritten(1),
    'the rewriting is logged': prints('re-encrypted stored objects'),
  });
  await lab.expectIntact();
  // The cut follows the command's answer, so the master must complete the rotation by itself.
  const newKey = /Data key (\S+) writes/.exec(output)![1];
  expect(newKey).not.toBe(oldKey);
  const isComplete = async () => {
    const { kinds, dataKeys } = await status();
    expect(dataKeys.map(({ id }) => id)).toEqual([newKey]);
    return kinds.every(({ toDo }) => toDo === 0);
  };
  await waitFor('the end of the rotation', isComplete, timeoutMs);
  await lab.expectObjects();
}

export async function rotateAuthority(lab: Lab, cut: Cut): Promise<void> {
  const { m1 } = lab;
  await lab.ensureCluster();
  const certificateIn = async (file: string) => new X509Certificate(await m1.readFile(file));
  const oldAuthority = await certificateIn(`${pki}/ca.crt`);
  const [nodeKey] = matching(m1, `${pki}/*node*.key`);
  const replace = ['trimast', 'certs', 'authority', 'replace'];
  // An idle agent would notice the rotation only within two minutes, but it checks when it starts.
  const hurry = `(until ls ${pki}/ca.key.next-* >/dev/null 2>&1; do sleep 0.2; done; systemctl restart trimast-agent) &`;
  const hurried = ['sh', '-c', `${hurry} exec "$@"`, 'sh', ...replace];

  const { isAfter, output } = await cut.interrupt(m1, () => command(m1, hurried, /^Done: /m), {
    'the new key is written': appears(m1, `${pki}/ca.key.next-????????????????`),
    'the new CA is trusted': changes(m1, `${pki}/ca.crt`),
    'the new CA signs': changes(m1, `${pki}/ca.key`),
    "the master's key is replaced": changes(m1, `${pki}/m1.key`),
    "the administrator's key is replaced": changes(m1, `${pki}/admin.key`),
    "the node's key is replaced": changes(m1, nodeKey!),
    'the old CA is being dropped': prints('drop: '),
  });
  const overview = async () => {
    const { authorities, change } = JSON.parse(await lab.trimast('certs', '-o', 'json'));
    return authorities && { isOld: authorities[0].fingerprint === oldAuthority.fingerprint256, change };
  };
  await lab.waitForApi();
  const { isOld, change } = await waitFor('the list of certificates', overview, timeoutMs);
  const limited = ['timeout', `${timeoutMs / 1000}`];
  if (isAfter) expect(change).toBeUndefined();
  if (change) await m1.must(...limited, 'trimast', 'certs', 'authority', 'follow');
  else if (isOld) {
    expect(output, 'a rotation that was reported must not be forgotten').not.toMatch(/^(trust|issue|drop|Done): /m);
    await m1.must(...limited, ...hurried);
  }

  expect((await m1.readFile(`${pki}/ca.crt`)).match(/BEGIN CERTIFICATE/g)).toHaveLength(1);
  const authority = await certificateIn(`${pki}/ca.crt`);
  expect(authority.fingerprint256).not.toBe(oldAuthority.fingerprint256);
  for (const file of [`${pki}/m1.crt`, `${pki}/admin.crt`, `${pki}/etcd-client.crt`, nodeKey!.replace(/key$/, 'crt')])
    expect((await certificateIn(file)).verify(authority.publicKey), file).toBe(true);
  await lab.expectIntact();
}
