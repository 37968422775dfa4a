/** The requirements for starting any pod: an intact sandbox image, and a runtime that can create sandboxes. */
import { podLimits } from '../../api/meta/pod-resources.ts';
import type { Logger } from '../../lib/logger.ts';
import { PAUSE_IMAGE } from '../images/build-image.ts';
import type { SandboxImageState } from '../images/sandbox-image.ts';
import type { WantedPod } from '../pod/types.ts';
import type { HostProblem, Requirement, SandboxState } from './requirement.ts';

const intervalMs = 5_000;
/** One pod that cannot get a sandbox says little about its node. Its events show the error. */
const minFailingPods = 2;
/** A lower memory limit can be too small for the runtime's own setup of the sandbox. */
const minMemoryBytes = 16 * 2 ** 20;

export interface SandboxImage {
  inspect(): Promise<SandboxImageState>;
  restore(): Promise<void>;
  replace(): Promise<void>;
}

/**
 * Looks at the image only after a sandbox could not be created or had to be replaced, and from then on until the image
 * is repaired. With a damaged image, the creation can succeed, and the sandbox then exits at once.
 */
export function sandboxImage(
  image: SandboxImage,
  sandboxes: () => readonly SandboxState[],
  logger: Logger,
): Requirement {
  let inspectedAfter = '';
  let problem: HostProblem | undefined;

  async function repair(state: 'missing' | 'damaged'): Promise<HostProblem | undefined> {
    try {
      if (state === 'missing') await image.restore();
      // A restored image shares its layer with any earlier copy, which may be damaged.
      if (state === 'damaged' || (await image.inspect()) === 'damaged') await image.replace();
      logger.warn({ image: PAUSE_IMAGE }, `the sandbox image was ${state}, and has been built again`);
      return undefined;
    } catch (error) {
      return {
        reason: state === 'missing' ? 'SandboxImageMissing' : 'SandboxImageDamaged',
        message: `No pod can start, because the sandbox image is ${state}. The agent keeps trying to build it; fix this error on the host: ${(error as Error).message}`,
        blocksAllPods: true,
      };
    }
  }

  return {
    name: 'sandbox image',
    intervalMs,
    async reconcile() {
      const failed = sandboxes().filter(({ failure }) => failure);
      const attempts = sandboxes()
        .filter(({ failure, attempt }) => failure || attempt)
        .map(({ pod, failure, attempt }) => `${pod.metadata.uid} ${attempt} ${failure?.failures}`)
        .join();
      if (!problem && (attempts === '' || attempts === inspectedAfter)) return undefined;
      const state = await image.inspect();
      inspectedAfter = attempts;
      // containerd may be configured with another sandbox image, so this one is needed only if an error names it.
      const isNeeded = problem !== undefined || failed.some(({ failure }) => failure!.message.includes(PAUSE_IMAGE));
      problem = state === 'damaged' || (state === 'missing' && isNeeded) ? await repair(state) : undefined;
      return problem;
    },
  };
}

/**
 * Ignores attempts that failed while the runtime's network was not ready, as during the installation of a CNI plugin.
 * The Ready condition reports that state.
 */
export function sandboxCreation(
  sandboxes: () => readonly SandboxState[],
  nodeName: string,
  isNetworkReady: () => boolean,
): Requirement {
  const attemptOf = ({ pod, failure }: SandboxState) => `${pod.metadata.uid} ${failure?.failures}`;
  let ignored = new Set<string>();
  let wasReady = true;
  return {
    name: 'sandbox creation',
    intervalMs,
    reconcile() {
      const all = sandboxes().filter(({ pod, failure }) => failure && !canBreakItsSandbox(pod));
      const isReady = isNetworkReady();
      // A failure stays until the pod's next attempt, which can be long after the network has become ready.
      ignored = new Set(all.map(attemptOf).filter((attempt) => !isReady || !wasReady || ignored.has(attempt)));
      wasReady = isReady;
      const failed = all.filter((sandbox) => !ignored.has(attemptOf(sandbox)));
      if (failed.length < minFailingPods) return undefined;
      const message = `Several pods cannot start, because their sandboxes cannot be created. Run "kubectl cordon ${nodeName}" to keep new pods away, and fix this error on the host: ${failed[0]!.failure!.message}`;
      return { reason: 'SandboxCreationFailing', message };
    },
  };
}

/** Whether the pod's spec has a setting that can make its sandbox fail on a healthy node. */
function canBreakItsSandbox({ spec }: WantedPod): boolean {
  const { sysctls = [], seLinuxOptions } = spec.securityContext ?? {};
  return (
    spec.runtimeClassName !== undefined ||
    spec.hostUsers === false ||
    spec.setHostnameAsFQDN === true ||
    sysctls.length > 0 ||
    seLinuxOptions !== undefined ||
    (podLimits(spec).get('memory') ?? minMemoryBytes) < minMemoryBytes
  );
}
