/** The state of the certificates, and what to do about it. Pure. */
import type { Certificate, Certificates } from '../api/control-plane.ts';
import { formatDuration } from '../text/duration.ts';
import { countOf } from '../text/kind-names.ts';

export interface Advice {
  readonly tone: 'good' | 'busy' | 'bad';
  readonly text: string;
  /** The action that the user should take. */
  readonly todo?: string;
}

/**
 * Renewal is overdue when less than this share of a certificate's lifetime is left. Masters normally renew much
 * earlier.
 */
const lateShare = 1 / 6;
/** The maximum number of names to list. There may be thousands, for example with simulated nodes. */
const maxNamed = 5;

const isLate = ({ beginsMs, endsMs }: Certificate, nowMs: number) => endsMs - nowMs < (endsMs - beginsMs) * lateShare;
const endOf = ({ endsMs }: Certificate, nowMs: number) =>
  endsMs < nowMs ? `expired ${formatDuration(nowMs - endsMs)} ago` : `expires in ${formatDuration(endsMs - nowMs)}`;

export function adviseOnCertificates({ nowMs, authorities, members, unknown, change }: Certificates): Advice[] {
  const late = members.filter((one) => isLate(one, nowMs));
  const first = members.toSorted((a, b) => a.endsMs - b.endsMs)[0];
  return [
    ...(change ? [adviseOnChange(change)] : []),
    ...authorities.filter(({ signs }) => signs).map((one) => adviseOnAuthority(one, nowMs)),
    ...late.slice(0, maxNamed).map((one): Advice => {
      const hasEnded = one.endsMs < nowMs;
      const text = `The certificate of ${one.kind} ${one.name} ${endOf(one, nowMs)}.`;
      return { tone: hasEnded ? 'bad' : 'busy', text, todo: todoFor(one.kind, hasEnded) };
    }),
    ...(late.length > maxNamed
      ? [
          {
            tone: 'bad' as const,
            text: `${countOf(late.length - maxNamed, 'more certificate')} ${late.length - maxNamed === 1 ? 'needs' : 'need'} renewal.`,
            todo: 'Run “trimast certs” to list them.',
          },
        ]
      : []),
    ...(first && late.length === 0
      ? [
          {
            tone: 'good' as const,
            text: `The masters renew ${countOf(members.length, 'certificate')} automatically. The earliest ${endOf(first, nowMs)}.`,
          },
        ]
      : []),
    ...(unknown.length > 0
      ? [
          {
            tone: 'busy' as const,
            text: `${listOf(unknown)} ${unknown.length === 1 ? 'has' : 'have'} not reported a certificate yet.`,
          },
        ]
      : []),
  ];
}

function adviseOnAuthority(authority: Certificate, nowMs: number): Advice {
  const text = `The cluster CA ${endOf(authority, nowMs)}.`;
  if (!isLate(authority, nowMs)) return { tone: 'good', text };
  return { tone: 'bad', text, todo: 'Run “trimast certs authority replace” to replace it without downtime.' };
}

function adviseOnChange({ step, waitingFor }: NonNullable<Certificates['change']>): Advice {
  const waiting = waitingFor.length > 0 ? ` Waiting for ${listOf(waitingFor)}.` : '';
  return {
    tone: 'busy',
    text: `The cluster CA is being replaced (step “${step}”).${waiting}`,
    todo: 'Run “trimast certs authority follow” to see the progress.',
  };
}

function todoFor(kind: string, hasEnded: boolean): string {
  if (hasEnded && kind === 'master') return 'Start the master. It renews its own certificate.';
  if (hasEnded && kind === 'node')
    return 'Run “trimast token create” on a master, then “trimast certs enrol MASTER --token TOKEN” on that node.';
  return 'Renewal is overdue. Check that component’s log for the cause.';
}

function listOf(names: readonly string[]): string {
  const more = names.length > maxNamed ? ` and ${names.length - maxNamed} more` : '';
  return names.slice(0, maxNamed).join(', ') + more;
}
