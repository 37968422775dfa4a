/** The cluster page: masters, leader history, nodes, certificates and backups. */
import { isCutOff } from '../api/call.ts';
import { findGlance } from '../api/cluster.ts';
import {
  type ControlPlane,
  findCertificates,
  findControlPlane,
  maySeeCertificates,
  maySeeControlPlane,
} from '../api/control-plane.ts';
import { adviseOnBackups } from '../backups/problems.ts';
import { connectionLost } from '../parts/table-state.tsx';
import { usePolled } from '../parts/use-polled.ts';
import { adviseOnCertificates } from './advice.ts';
import { AdviceCard } from './advice-card.tsx';
import { Leaders } from './leaders.tsx';
import { MasterCards } from './master-cards.tsx';
import { Nodes } from './node-room.tsx';

/** Certificates are polled rarely, because they seldom change. */
const rareMs = 60_000;

export function ClusterPage() {
  const mayAsk = maySeeControlPlane();
  const glance = usePolled(() => findGlance('')).value;
  return (
    <div class="overview">
      <div class="toolbar">
        <h1>Masters and nodes</h1>
        <p class={isCutOff.value ? 'state reconnecting' : 'state live'} role="status">
          {isCutOff.value ? connectionLost : 'Live'}
        </p>
      </div>
      {mayAsk ? (
        <Masters />
      ) : (
        <p class="card">To see the masters, you need the get permission on /debug/control-plane.</p>
      )}
      {glance?.nodes && <Nodes title="Nodes, fullest first" glance={glance} isWhole />}
    </div>
  );
}

function Masters() {
  const found = usePolled(findControlPlane).value;
  if (!found) return null;
  return (
    <>
      <MasterCards masters={found.masters} nowMs={found.nowMs} />
      <Leaders found={found} />
      <div class="cards">
        {maySeeCertificates() && <Certificates />}
        <Backups found={found} />
      </div>
    </>
  );
}

function Certificates() {
  const found = usePolled(findCertificates, rareMs).value;
  return found ? <AdviceCard title="Certificates" advice={adviseOnCertificates(found)} /> : null;
}

function Backups({ found: { backups, nowMs } }: { found: ControlPlane }) {
  return <AdviceCard title="Backups of the cluster state" advice={[adviseOnBackups(backups, nowMs)]} />;
}
