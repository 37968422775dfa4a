/** The sources of health checks on a master. None of them needs a leader. */
import { readFile } from 'node:fs/promises';
import { resources } from '../../api/types.ts';
import type { Selection, Sources } from '../../health/check.ts';
import { commonName } from '../../lib/tls/certificate-problem.ts';
import { parseCertificates } from '../../lib/tls/pem.ts';
import type { Store } from '../../store/types.ts';
import type { HeardMasters } from '../all-masters.ts';
import { CertificateRegistry } from '../certificates/certificate-registry.ts';
import { expectedNames } from '../certificates/expected-members.ts';
import type { MemberDirectory } from '../cluster/member-directory.ts';
import { StoredFacts } from './stored-facts.ts';

const nodeNames: Selection<string> = { resource: resources.nodes, select: ({ metadata }) => metadata!.name };

export interface MasterSourcesOptions {
  readonly store: Store;
  /** The store with its API objects decrypted. */
  readonly objects: Pick<Store, 'range'>;
  readonly directory: Pick<MemberDirectory, 'list'>;
  readonly caFile: string;
  readonly hear: () => Promise<HeardMasters>;
}

export function masterSources({ store, objects, directory, caFile, hear }: MasterSourcesOptions): Sources {
  const facts = new StoredFacts(objects);
  const registry = new CertificateRegistry(store);
  return {
    objects: (selection) => facts.read(selection),
    async masters() {
      const { own, heard } = await hear();
      return own.members.map(({ id, name }, index) => ({ id, name, status: heard[index] }));
    },
    async certificates() {
      const records = registry.list();
      const expected = new Set(expectedNames(await facts.read(nodeNames), directory, records, Date.now()));
      const authorities = parseCertificates(await readFile(caFile)).map(({ subject, validFrom, validTo }) => ({
        name: commonName(subject),
        beginsMs: Date.parse(validFrom),
        endsMs: Date.parse(validTo),
      }));
      return { authorities, members: records.filter(({ name }) => expected.has(name)) };
    },
  };
}
