/** Computes the hugetlbfs mount options for an emptyDir with the medium `HugePages` or `HugePages-SIZE`. Pure. */
import { bytes } from '../../pod/qos.ts';
import type { WantedPod } from '../../pod/types.ts';

const RESOURCE = 'hugepages-';
const SIZED_MEDIUM = 'HugePages-';

export function isHugePageMedium(medium: string | undefined): medium is string {
  return medium === 'HugePages' || medium?.startsWith(SIZED_MEDIUM) === true;
}

/**
 * Returns the mount options. They have no size limit, because the pod's cgroup limits the pages. @throws Error unless
 * exactly one requested page size matches the medium
 */
export function hugePageOptions({ spec }: WantedPod, medium: string): string[] {
  const names = [spec, ...spec.containers, ...(spec.initContainers ?? [])].flatMap(({ resources }) =>
    Object.keys({ ...resources?.requests, ...resources?.limits }),
  );
  const requested = names.filter((name) => name.startsWith(RESOURCE)).map((name) => bytes(name.slice(RESOURCE.length)));
  const named = medium === 'HugePages' ? undefined : bytes(medium.slice(SIZED_MEDIUM.length));
  const [size, ...more] = new Set(requested.filter((one) => one === (named ?? one)));
  if (size === undefined)
    throw new Error(
      `the emptyDir has medium ${medium}, but the pod requests no such huge pages: add a ${RESOURCE}SIZE limit to a container`,
    );
  if (more.length > 0)
    throw new Error(
      `the emptyDir has medium ${medium}, but the pod requests several page sizes: choose one with medium ${SIZED_MEDIUM}SIZE`,
    );
  return ['mode=0777', `pagesize=${size}`];
}
