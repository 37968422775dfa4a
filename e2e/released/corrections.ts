/** The released results that were wrong. These are the only lines in which a replay may differ from its transcript. */
import type { Difference } from './transcript.ts';

interface Correction {
  readonly commits: readonly string[];
  /** Matches the titles of the steps. */
  readonly step: RegExp;
  /** Matches the differences, with their leading `-` or `+`. */
  readonly line: RegExp;
  /** Why the released result was wrong. That Kubernetes does otherwise is no reason. */
  readonly reason: string;
}

const corrections: readonly Correction[] = [
  {
    commits: ['faf274d'],
    step: /^objects: trimast get .* -o (json|yaml) /,
    line: /^- .*manager(: | = ")unknown"?$|^\+ +manager: trimast$/,
    reason: 'The command did not identify itself, so its fields had the same owner as those of any unnamed client.',
  },
  {
    commits: ['faf274d'],
    step: /^pki: trimast pki init$/,
    line: /^[-+] Made pki\/ca\.crt, ca\.key and service-account\.key\. Keep ca\.key where only you can read it/,
    reason: 'The line said that masters do not need ca.key. Without it they cannot renew certificates.',
  },
];

export function withoutCorrections(commit: string, differences: readonly Difference[]): Difference[] {
  const own = corrections.filter(({ commits }) => commits.includes(commit));
  return differences.filter(({ title, line }) => !own.some((one) => one.step.test(title) && one.line.test(line)));
}
