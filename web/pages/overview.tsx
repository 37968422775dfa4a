/** The overview: problems first, then masters and nodes. */
import { isCutOff } from '../api/call.ts';
import {
  findGlance,
  findMasters,
  type Glance,
  glancePath,
  type Master,
  mastersPath,
  maySeeMasters,
  type SeenMasters,
} from '../api/cluster.ts';
import { kinds } from '../api/kinds.ts';
import { findProblems, type ProblemList, problemsPath } from '../api/problems.ts';
import { mayList } from '../api/rights.ts';
import { seeSentAlong } from '../api/sent-along.ts';
import { Nodes } from '../cluster/node-room.tsx';
import { connectionLost } from '../parts/table-state.tsx';
import { usePolled } from '../parts/use-polled.ts';
import { useTroubles } from '../parts/use-troubles.ts';
import { formatRoute, route } from '../route.ts';
import { masterState } from '../text/master-state.ts';
import { type ProblemRow, problemRows, rowKey } from '../text/problem-rows.ts';

/** The overview shows only this many nodes. The cluster page shows all that the server reports. */
const mostNodes = 10;

export function Overview() {
  const { namespace } = route.value;
  const masters = usePolled(findMasters, undefined, seeSentAlong<SeenMasters>(mastersPath)?.masters).value;
  // The nodes are rendered only after the masters, so that they are not pushed down while the user reads.
  const areMastersKnown = masters !== undefined || !maySeeMasters();
  return (
    <div class="overview">
      <div class="toolbar">
        <h1>{namespace ? `Namespace ${namespace}` : 'Cluster'}</h1>
        <p class={isCutOff.value ? 'state reconnecting' : 'state live'} role="status">
          {isCutOff.value ? connectionLost : 'Live'}
        </p>
      </div>
      <Place key={namespace} namespace={namespace} masters={masters} areMastersKnown={areMastersKnown} />
    </div>
  );
}

interface PlaceProps {
  readonly namespace: string;
  readonly masters: readonly Master[] | undefined;
  readonly areMastersKnown: boolean;
}

function Place({ namespace, masters, areMastersKnown }: PlaceProps) {
  const glance = usePolled(() => findGlance(namespace), undefined, seeSentAlong<Glance>(glancePath(namespace))).value;
  return (
    <>
      {kinds.value.some((kind) => mayList(kind, namespace)) ? (
        <Troubles namespace={namespace} glance={glance} />
      ) : (
        <p class="card">
          You have no permission to list resources here. Ask a cluster administrator for a role binding.
        </p>
      )}
      {masters && <Masters masters={masters} />}
      {areMastersKnown && glance?.nodes && <Nodes title="Nodes" glance={glance} most={mostNodes} />}
    </>
  );
}

function Troubles({ namespace, glance }: { namespace: string; glance: Glance | undefined }) {
  const troubles = useTroubles(namespace, glance);
  const first = seeSentAlong<ProblemList>(problemsPath(namespace));
  const listed = usePolled(() => findProblems(namespace), undefined, first).value;
  const rows = problemRows(listed?.problems ?? [], troubles ?? [], kinds.value);
  if (rows.length > 0) {
    return (
      <section class="card">
        <h2>Problems</h2>
        <ProblemRows rows={rows} namespace={namespace} />
      </section>
    );
  }
  const isKnown = troubles !== undefined && listed !== undefined;
  const healthy = glance?.nodes ? 'All nodes and workloads are ready.' : 'All workloads are ready.';
  return (
    <section class="card" aria-busy={!isKnown}>
      <h2>{isKnown ? 'No problems' : 'Health'}</h2>
      <p class={isKnown ? 'good' : 'muted'}>{isKnown ? healthy : 'Checking…'}</p>
    </section>
  );
}

function ProblemRows({ rows, namespace }: { rows: readonly ProblemRow[]; namespace: string }) {
  return (
    <ul class="troubles">
      {rows.map((row) => (
        <li key={rowKey(row)}>
          <span class="muted">{row.label}</span>
          <a href={formatRoute(row.place ? { page: 'object', ...row.place } : { page: 'cluster', namespace })}>
            {row.name}
          </a>
          {!namespace && <span class="muted">{row.namespace}</span>}
          <div>
            <p class={row.severity === 'critical' ? 'bad' : 'busy'}>{row.text}</p>
            {row.details.map((detail) => (
              <p key={detail} class="muted">
                {detail}
              </p>
            ))}
          </div>
        </li>
      ))}
    </ul>
  );
}

function Masters({ masters }: { masters: readonly Master[] }) {
  return (
    <section class="card">
      <h2>Masters</h2>
      <ul class="masters">
        {masters.map((master) => (
          <li key={master.name} class={master.leads ? 'leads' : ''}>
            <strong>{master.name}</strong>
            <span class={master.answers && !master.problem ? 'good' : 'bad'}>{masterState(master)}</span>
            <span class="muted">{master.address}</span>
            {master.revision !== undefined && (
              <span class="muted">
                revision {master.revision}, term {master.term}
              </span>
            )}
          </li>
        ))}
      </ul>
      <p class="more">
        <a href={formatRoute({ page: 'cluster', namespace: route.value.namespace })}>
          Elections, disks, certificates and backups
        </a>
      </p>
    </section>
  );
}
