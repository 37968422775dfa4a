/** Runs admission plugins in order. The list of applicable plugins is cached per kind, operation and subresource. */
import type { ResourceDefinition } from '../../api/definition.ts';
import { admissionDurations } from '../metrics/admission-metrics.ts';
import type { AdmissionChain, AdmissionPlugin, AdmissionRequest, AdmissionScope, AdmissionStep } from './types.ts';

interface Plan {
  readonly plugins: readonly AdmissionPlugin[];
  readonly mutate: readonly TimedStep[];
  readonly validate: readonly TimedStep[];
}

interface TimedStep {
  readonly run: AdmissionStep;
  readonly durations: ReturnType<typeof admissionDurations>;
}

export function createAdmissionChain(plugins: readonly AdmissionPlugin[]): AdmissionChain {
  const plans = new WeakMap<ResourceDefinition, Map<string, Plan>>();
  const planOf = ({ definition, operation, subresource }: AdmissionRequest): Plan => {
    const ofKind = plans.get(definition) ?? new Map<string, Plan>();
    const key = subresource === undefined ? operation : `${operation}/${subresource}`;
    const plan = ofKind.get(key) ?? makePlan(plugins, { definition, operation, subresource });
    if (!ofKind.has(key)) plans.set(definition, ofKind.set(key, plan));
    return plan;
  };
  return {
    mutate(request) {
      const { mutate } = planOf(request);
      request.reinvocation = { round: 0, wanted: false };
      const pending = runSteps(mutate, request);
      if (pending) return runAgain(pending, mutate, request);
    },
    validate: (request) => runSteps(planOf(request).validate, request),
    treatsAlike: (request) => planOf(request).plugins.every((plugin) => plugin.treatsAlike?.(request) === true),
  };
}

async function runAgain(pending: Promise<void>, steps: readonly TimedStep[], request: AdmissionRequest): Promise<void> {
  await pending;
  if (!request.reinvocation?.wanted) return;
  request.reinvocation = { round: 1, wanted: false };
  await runSteps(steps, request);
}

function makePlan(plugins: readonly AdmissionPlugin[], scope: AdmissionScope): Plan {
  const concerned = plugins.filter((plugin) => plugin.handles(scope));
  const timed = (plugin: AdmissionPlugin, type: 'admit' | 'validate', run: AdmissionStep | undefined): TimedStep[] =>
    run ? [{ run, durations: admissionDurations(plugin.name, scope.operation, type) }] : [];
  return {
    plugins: concerned,
    mutate: concerned.flatMap((plugin) => timed(plugin, 'admit', plugin.mutate)),
    validate: concerned.flatMap((plugin) => timed(plugin, 'validate', plugin.validate)),
  };
}

/**
 * Runs the steps in order and records their durations. Reads the clock only once per step, because a write can run many
 * steps and most are very short.
 */
function runSteps(steps: readonly TimedStep[], request: AdmissionRequest): void | Promise<void> {
  let sinceMs = performance.now();
  for (let index = 0; index < steps.length; index++) {
    const { run, durations } = steps[index]!;
    let pending: void | Promise<void>;
    try {
      pending = run(request);
    } catch (error) {
      durations.rejected().observe((performance.now() - sinceMs) / 1000);
      throw error;
    }
    if (pending) return runRest(pending, sinceMs, steps, index, request);
    const nowMs = performance.now();
    durations.accepted.observe((nowMs - sinceMs) / 1000);
    sinceMs = nowMs;
  }
}

async function runRest(
  first: Promise<void>,
  startedMs: number,
  steps: readonly TimedStep[],
  from: number,
  request: AdmissionRequest,
): Promise<void> {
  let sinceMs = startedMs;
  for (let index = from; index < steps.length; index++) {
    const { run, durations } = steps[index]!;
    try {
      await (index === from ? first : run(request));
    } catch (error) {
      durations.rejected().observe((performance.now() - sinceMs) / 1000);
      throw error;
    }
    const nowMs = performance.now();
    durations.accepted.observe((nowMs - sinceMs) / 1000);
    sinceMs = nowMs;
  }
}
