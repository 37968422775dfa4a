/**
 * Runs a list of commands on a Trimast cluster and compares the output with a reference: a real kube-apiserver or a
 * recording of one.
 */
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join, resolve } from 'node:path';
import { isReadOnly, parseSteps, type Step } from './parse.ts';
import { withoutNewLines } from './release-differences.ts';
import { format, runStep, type Side } from './run.ts';

export interface Difference {
  readonly step: Step;
  readonly ours: string;
  readonly theirs: string;
}

export interface Report {
  readonly compared: number;
  readonly differences: readonly Difference[];
}

export interface Request {
  /** The name of a file in `commands`, without its extension. */
  readonly list: string;
  readonly kubectl: string;
  /** The version under which the recordings are stored, for example "1.35". */
  readonly version: string;
  readonly ours?: string | undefined;
  /** The kubeconfig of the reference cluster. If absent, the recording is used. */
  readonly theirs?: string | undefined;
  /** Commands that run, but whose output is not compared. */
  readonly except?: readonly string[] | undefined;
  readonly record?: boolean;
  readonly onStep?: (step: Step, same: boolean) => void;
}

const asksMax = 20;
const askAgainAfterMs = 700;

export async function compareList(request: Request): Promise<Report> {
  const scratch = mkdtempSync(join(tmpdir(), 'kubectl-session-'));
  try {
    return await compareIn(scratch, request);
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

async function compareIn(scratch: string, request: Request): Promise<Report> {
  const file = join(import.meta.dirname, 'commands', `${request.list}.txt`);
  const steps = parseSteps(basename(file), readFileSync(file, 'utf8'));
  const bin = join(scratch, 'bin');
  mkdirSync(bin);
  symlinkSync(resolve(request.kubectl), join(bin, 'kubectl'));
  const side = (name: string, kubeconfig: string): Side => {
    const home = join(scratch, name);
    mkdirSync(home);
    const copy = join(home, 'kubeconfig');
    writeFileSync(copy, readFileSync(kubeconfig));
    return { kubeconfig: copy, home };
  };
  const ours = request.ours ? side('ours', request.ours) : undefined;
  const theirs = request.theirs ? side('theirs', request.theirs) : undefined;
  const recorded = theirs ? [] : readRecorded(request);
  const answers: string[] = [];
  const differences: Difference[] = [];
  let compared = 0;
  let position = 0;

  for (const step of steps) {
    const ask = (who: Side) => runStep(step, who, bin);
    if (step.kind !== 'compared') {
      const [our, their] = await Promise.all([ours && ask(ours), theirs && ask(theirs)]);
      if (step.kind === 'settled' && (our?.code || their?.code)) {
        differences.push({ step, ours: our ? format(our) : '', theirs: their ? format(their) : '= 0' });
      }
      continue;
    }
    const index = position++;
    if (request.except?.includes(step.command)) {
      await Promise.all([ours && ask(ours), theirs && ask(theirs)]);
      continue;
    }
    compared++;
    const asks = isReadOnly(step.command) ? asksMax : 1;
    let mine = '';
    let reference = '';
    const isSame = () => !ours || withoutNewLines(mine, step.command) === withoutNewLines(reference, step.command);
    for (let count = 0; count < asks; count++) {
      if (count > 0) await new Promise((resolve) => setTimeout(resolve, askAgainAfterMs));
      const [our, their] = await Promise.all([ours && ask(ours), theirs && ask(theirs)]);
      mine = our ? format(our) : '';
      reference = their ? format(their) : recordedAnswer(recorded, index, step);
      if (isSame()) break;
    }
    answers.push(`$ ${step.command}\n${reference}\n`);
    const same = isSame();
    if (!same) differences.push({ step, ours: mine, theirs: reference });
    request.onStep?.(step, same);
  }
  if (request.record) {
    mkdirSync(dirname(recordedFile(request)), { recursive: true });
    writeFileSync(recordedFile(request), answers.join('\n'));
  }
  return { compared, differences };
}

const recordedFile = ({ list, version }: Request) => join(import.meta.dirname, 'recorded', version, `${list}.txt`);

function readRecorded(request: Request): readonly string[] {
  const file = recordedFile(request);
  if (!existsSync(file)) throw new Error(`${file} is not there: record it, or name a cluster to compare with`);
  return readFileSync(file, 'utf8').split(/^(?=\$ )/m);
}

function recordedAnswer(recorded: readonly string[], index: number, step: Step): string {
  const head = `$ ${step.command}\n`;
  const entry = recorded[index] ?? '';
  if (!entry.startsWith(head)) throw new Error(`${step.where}: recorded is another command here: record anew`);
  return entry.slice(head.length).trimEnd();
}
