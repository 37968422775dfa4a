/** Asks every master what it runs and holds. All released versions answer these questions. */
import { ClusterService } from '../../gen/trimast/cluster/v1/cluster_pb.ts';
import { GrpcClient } from '../../lib/grpc/service.ts';
import type { MasterStatus } from '../../server/status.ts';
import { credentialsOf } from '../reach/call-master.ts';
import type { ReachedCluster, ReachedMaster } from '../reach/index.ts';
import { MasterQuestions } from '../reach/master-questions.ts';

const answerTimeoutMs = 10_000;

export interface MasterFacts {
  readonly name: string;
  readonly version: string;
  /** The highest feature level that the master supports. */
  readonly knownLevel: number;
  /** The cluster's feature level in the master's replica. */
  readonly level: number;
  /** The size of the store. Absent if the master did not report it. */
  readonly stateBytes?: number | undefined;
  readonly machineMemoryBytes?: number | undefined;
  /** Whether another build is installed on its host. Absent if the master did not report it. */
  readonly isOutdated?: boolean | undefined;
}

export interface Survey {
  readonly masters: readonly MasterFacts[];
  /** The names of the masters that did not respond. */
  readonly silent: readonly string[];
}

export async function surveyMasters(reached: ReachedCluster): Promise<Survey> {
  const all = await reached.masters();
  const questions = new MasterQuestions(all, reached.identity);
  const ask = async ({ name, grpcAddress }: ReachedMaster): Promise<MasterFacts | undefined> => {
    const client = new GrpcClient(ClusterService, grpcAddress, credentialsOf(reached.identity));
    const answer = await client
      .unary(ClusterService.method.getCluster, {}, { deadline: Date.now() + answerTimeoutMs })
      .catch(() => undefined)
      .finally(() => client.close());
    if (!answer) return undefined;
    // The status request has a short timeout, which a busy master can miss once.
    const status = (await questions.ask(name)) ?? (await questions.ask(name));
    const { stateBytes, machine, isOutdated } = (status ?? {}) as Partial<MasterStatus>;
    const { version, knownLevel, level } = answer;
    return {
      name,
      version,
      knownLevel,
      level,
      stateBytes,
      isOutdated,
      machineMemoryBytes: machine?.machineMemoryBytes,
    };
  };
  try {
    const answers = await Promise.all(all.map(ask));
    return {
      masters: answers.filter((answer) => answer !== undefined),
      silent: all.filter((_, index) => !answers[index]).map(({ name }) => name),
    };
  } finally {
    questions.close();
  }
}

/** The cluster's feature level. */
export function levelOf({ masters }: Survey): number {
  return Math.max(0, ...masters.map(({ level }) => level));
}

/** The master that runs the earliest version, or undefined if none responded. */
export function oldestMaster({ masters }: Survey): MasterFacts | undefined {
  return masters.toSorted(
    (a, b) => a.knownLevel - b.knownLevel || a.version.localeCompare(b.version, 'en', { numeric: true }),
  )[0];
}
