/**
 * A session sends one seed's requests to a target in sequence, and checks each response. On an empty API the same seed
 * gives the same requests, except for UIDs, times and tokens taken from responses.
 */
import type { ResourceDefinition } from '../src/api/definition.ts';
import { Prng } from '../src/lib/prng.ts';
import { nextRequest } from './grammar/request.ts';
import { judge, mustNotChange } from './judge.ts';
import type { Answer, FuzzCase, Target } from './types.ts';
import { World } from './world.ts';

export interface Finding {
  readonly seed: number;
  /** The request's index in the session. */
  readonly step: number;
  readonly problem: string;
  readonly request: FuzzCase;
  /** The most recent accepted writes before this request, oldest first. */
  readonly before: readonly FuzzCase[];
}

export interface SessionResult {
  readonly findings: readonly Finding[];
  readonly statuses: ReadonlyMap<number, number>;
  readonly slowestMs: number;
}

export interface SessionOptions {
  readonly target: Target;
  readonly definitions: () => readonly ResourceDefinition[];
  readonly seed: number;
  readonly requests: number;
  readonly onStep?: (step: number, request: FuzzCase, answer: Answer) => void;
}

/** The maximum number of earlier writes that are kept with a finding, to help explain it. */
const maxKeptBefore = 60;

export async function runSession(options: SessionOptions): Promise<SessionResult> {
  const { target, seed } = options;
  const world = new World(new Prng(seed), options.definitions);
  const findings: Finding[] = [];
  const statuses = new Map<number, number>();
  const before: FuzzCase[] = [];
  let slowestMs = 0;
  let mark = target.stateMark?.();
  for (let step = 0; step < options.requests; step++) {
    const { request, definition } = nextRequest(world);
    const answer = await target.send(request);
    const markAfter = target.stateMark?.();
    const report = (problem: string) => findings.push({ seed, step, problem, request, before: [...before] });
    const problem = judge(request, answer);
    if (problem) report(problem);
    if (mustNotChange(request, answer) && mark !== markAfter) report(`${answer.status}, but the state changed`);
    for (const logged of target.loggedErrors()) if (!problem) report(`logged: ${logged}`);
    statuses.set(answer.status, (statuses.get(answer.status) ?? 0) + 1);
    slowestMs = Math.max(slowestMs, answer.ms);
    options.onStep?.(step, request, answer);
    mark = markAfter;
    if (answer.status < 200 || answer.status > 299 || request.kind !== 'http') continue;
    if (request.method !== 'GET' && request.method !== 'HEAD') {
      before.push(request);
      if (before.length > maxKeptBefore) before.shift();
      if (target.settle && request.path.includes('/customresourcedefinitions')) {
        await target.settle();
        mark = target.stateMark?.();
      }
    }
    if (answer.contentType.startsWith('application/json') && !request.path.includes('watch')) {
      world.learn(definition, parsed(answer.body));
    }
  }
  return { findings, statuses, slowestMs };
}

function parsed(body: Buffer): unknown {
  try {
    return JSON.parse(body.toString());
  } catch {
    // The body may be compressed, truncated or empty.
    return undefined;
  }
}
