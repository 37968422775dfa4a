import type { DescribedMaster } from '../api/control-plane.ts';
import { formatDuration } from '../text/duration.ts';
import { masterState } from '../text/master-state.ts';
import { formatBytes } from '../text/quantity.ts';

/** A smaller lag is not shown, because followers are always a few entries behind during writes. */
const noticeableEntries = 100;
/** A disk is flagged when less than this share of it is free. */
const lowDiskShare = 0.1;

interface CardsProps {
  readonly masters: readonly DescribedMaster[];
  readonly nowMs: number;
}

export function MasterCards({ masters, nowMs }: CardsProps) {
  return (
    <section aria-label="Masters" class="cards master-cards">
      {masters.map((master) => (
        <section key={master.name} class="card">
          <h2>
            {master.name}{' '}
            <span class={`master-state ${master.answers && !master.problem ? 'good' : 'bad'}`}>
              {masterState(master)}
            </span>
          </h2>
          <dl class="facts">
            {factsOf(master, nowMs).map(({ name, text, tone = '' }) => (
              <div key={name}>
                <dt>{name}</dt>
                <dd class={tone}>{text}</dd>
              </div>
            ))}
          </dl>
        </section>
      ))}
    </section>
  );
}

interface Fact {
  readonly name: string;
  readonly text: string;
  readonly tone?: 'bad' | 'busy';
}

function factsOf(master: DescribedMaster, nowMs: number): Fact[] {
  const { address, term, revision, behind, machine, stateBytes, beganMs } = master;
  return [
    { name: 'Address', text: address },
    ...(term === undefined ? [] : [{ name: 'Term', text: String(term) }]),
    ...(revision === undefined ? [] : [{ name: 'Revision', text: revision.toLocaleString('en') }]),
    ...(behind === undefined ? [] : [progressOf(behind)]),
    ...(stateBytes === undefined ? [] : [{ name: 'State size', text: formatBytes(stateBytes) }]),
    ...(machine ? memoryAndDisk(machine) : []),
    ...(beganMs === undefined ? [] : [{ name: 'Uptime', text: formatDuration(Math.max(0, nowMs - beganMs)) }]),
  ];
}

function progressOf(behind: number): Fact {
  if (behind < noticeableEntries) return { name: 'Replication', text: 'up to date' };
  return { name: 'Replication', text: `${behind.toLocaleString('en')} entries behind`, tone: 'busy' };
}

function memoryAndDisk(machine: NonNullable<DescribedMaster['machine']>): Fact[] {
  const { memoryBytes, machineMemoryBytes, disk } = machine;
  const memory = {
    name: 'Memory',
    text: `${formatBytes(memoryBytes)} of ${formatBytes(machineMemoryBytes)}`,
  };
  if (!disk) return [memory];
  const text = `${formatBytes(disk.freeBytes)} free of ${formatBytes(disk.bytes)}`;
  return [memory, { name: 'Disk', text, ...(disk.freeBytes < lowDiskShare * disk.bytes && { tone: 'bad' as const }) }];
}
