/** Finds expired certificates, and those whose automatic renewal is overdue. */
import { alarmAtMs } from '../../pki/renewal/due.ts';
import type { Check, ObservedCertificates } from '../check.ts';
import { type Problem, problemOf, type Subject } from '../problem.ts';

export const certificateCheck: Check = {
  name: 'certificates',
  readers: [{ type: 'administrator' }],
  run: async (sources, nowMs) => certificateProblems(await sources.certificates(), nowMs),
};

export const authoritySubject: Subject = { kind: 'Certificate', name: 'cluster CA' };

const iso = (timeMs: number) => new Date(timeMs).toISOString().replace('.000', '');
const overdueRemedy = 'Automatic renewal is overdue. Run "trimast certs renew" and read the member\'s log';
const expiredRemedies: Readonly<Record<string, string>> = {
  master: 'Restart the master, which then renews it',
  node: 'Run "trimast token create" on a master, then "trimast certs enrol MASTER --token TOKEN" on the node',
};

export function certificateProblems({ authorities, members }: ObservedCertificates, nowMs: number): Problem[] {
  const judge = (subject: Subject, what: string, beginsMs: number, endsMs: number, remedy: string) => {
    if (nowMs > endsMs) return problemOf('certificate-expired', subject, `${what} expired at ${iso(endsMs)}`, remedy);
    if (nowMs < alarmAtMs({ validFrom: iso(beginsMs), validTo: iso(endsMs) })) return [];
    return problemOf('certificate-expiring', subject, `${what} expires at ${iso(endsMs)}`, remedy);
  };
  // Only the CA that expires last counts, because a rotation keeps the old one in the bundle for a while.
  const newest = authorities.toSorted((a, b) => b.endsMs - a.endsMs).slice(0, 1);
  return [
    ...newest.flatMap(({ beginsMs, endsMs }) =>
      judge(authoritySubject, 'the cluster CA', beginsMs, endsMs, 'Replace the CA: trimast certs authority replace'),
    ),
    ...members.flatMap(({ name, kind, beginsMs, endsMs }) => {
      const member = `${kind} ${name.split(':').at(-1)}`;
      const remedy = (nowMs > endsMs && expiredRemedies[kind]) || overdueRemedy;
      return judge({ kind: 'Certificate', name: member }, `the certificate of ${member}`, beginsMs, endsMs, remedy);
    }),
  ];
}
