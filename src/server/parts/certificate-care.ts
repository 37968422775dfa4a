/**
 * Automatic certificate management: renews this master's certificates, issues those of members, and runs online CA
 * rotations.
 */
import { resources } from '../../api/types.ts';
import { objectKey } from '../../apiserver/keys.ts';
import { identities } from '../../apiserver/types.ts';
import type { ApiClient } from '../../client/types.ts';
import { sleep } from '../../lib/async/sleep.ts';
import { metrics } from '../../lib/metrics/registry.ts';
import { keepCertificates } from '../../pki/renewal/keeper.ts';
import { CertificateApi } from '../certificates/certificate-api.ts';
import { addCertificateMetrics } from '../certificates/certificate-metrics.ts';
import { CertificateRegistry } from '../certificates/certificate-registry.ts';
import { expectedMembers, masterPrefix } from '../certificates/expected-members.ts';
import { ExternalAddresses } from '../certificates/external-addresses.ts';
import { CertificateLoop } from '../certificates/leader-loop.ts';
import { lifeDays } from '../certificates/life-days.ts';
import { CertificateRenewer } from '../certificates/renewer.ts';
import { frontProxyAuthority, SigningAuthority } from '../certificates/signing-authority.ts';
import type { LeaderLoop } from '../leader-loops.ts';
import { certificateNames } from '../settings/certificate-names.ts';
import type { Api } from './api.ts';
import type { Consensus } from './consensus.ts';
import type { Members } from './members.ts';
import type { MasterContext, Part } from './part.ts';

const dayMs = 86_400_000;
const busyPauseMs = 1_000;
const quietPauseMs = 30_000;
/** Checks run at least this many times during a certificate's lifetime. */
const looks = 40;

export interface CertificateCare extends Part {
  readonly office: CertificateApi;
  /** Starts renewing this master's own certificates. */
  start(): void;
  readonly loop: LeaderLoop;
}

export function careForCertificates(
  { config, settings, self, logger: parent, ending }: MasterContext,
  { store }: Consensus,
  { directory }: Members,
  { client, warnOf, warnOfNode }: Api,
): CertificateCare {
  const logger = parent.child({ part: 'certificates' });
  const registry = new CertificateRegistry(store);
  const signing = config.signing && new SigningAuthority(config.signing);
  const front = config.frontProxy && frontProxyAuthority(config.frontProxy);
  const days = lifeDays(config);
  const others = () => directory.others().map(({ grpcAddress }) => grpcAddress);
  const externalAddresses = new ExternalAddresses(store);
  let formerAddresses: readonly string[] = [];
  const caretaker =
    signing &&
    new CertificateRenewer({
      ...{ config, signing, registry, days, others, logger },
      get names() {
        const { own, shared } = certificateNames(settings);
        return [...own, ...shared];
      },
      get retiredNames() {
        return [...certificateNames(settings).retired, ...formerAddresses];
      },
    });
  /** Renewal comes first, because it must work without a quorum. */
  const renew = async (renewer: CertificateRenewer) => {
    await renewer.look();
    await externalAddresses.set(config.name, config.externalAddress, (former) => {
      formerAddresses = [former];
      return renewer.look();
    });
  };
  const expected = (asked: ApiClient) => expectedMembers(asked, directory, registry.list(), Date.now());
  addCertificateMetrics(metrics, registry, config.tls.caFile);

  const repeat = async (look: () => Promise<void>, signal: AbortSignal) => {
    let wake = new AbortController();
    settings.onChange(certificateNames, signal, () => wake.abort());
    signal.addEventListener('abort', () => wake.abort(), { once: true });
    while (!signal.aborted) {
      wake = new AbortController();
      await look().catch(({ message: reason }: Error) => {
        if (!signal.aborted) logger.warn({ reason }, 'certificate check failed; retrying');
      });
      const isBusy = (registry.change?.step ?? 'done') !== 'done';
      await sleep(isBusy ? busyPauseMs : Math.min(quietPauseMs, (days * dayMs) / looks), { signal: wake.signal });
    }
  };
  return {
    name: 'certificate-care',
    office: new CertificateApi({
      ...{ clusterId: config.clusterId, caFile: config.tls.caFile, signing, registry, days, logger },
      frontProxy: front,
      expected: () => expected(client),
      members: {
        get network() {
          return settings.current.network;
        },
        hasMaster: (name) => directory.list().some((member) => member.name === name),
        hasNode: (name) => store.get(objectKey(resources.nodes, undefined, name)) !== undefined,
      },
    }),
    start() {
      if (caretaker) void repeat(() => renew(caretaker), ending);
      else {
        const stop = keepCertificates({ identities: [config.tls], masters: others, logger });
        ending.addEventListener('abort', stop, { once: true });
      }
    },
    loop: {
      name: 'certificates',
      start(context) {
        const onAlarm = (member: string, text: string) => {
          logger.warn({ member }, text);
          const reason = 'CertificateExpires';
          if (member.startsWith(identities.nodeUserPrefix))
            warnOfNode(member.slice(identities.nodeUserPrefix.length), reason, text);
          else warnOf(member.startsWith(masterPrefix) ? member.slice(masterPrefix.length) : self.name, reason, text);
        };
        const loop = new CertificateLoop(context, { config, registry, expected, onAlarm, logger });
        void repeat(() => loop.look(), context.signal);
      },
    },
  };
}
