/** Chooses the devices of one resource for the containers of one pod. */

export interface DeviceRequest {
  readonly container: string;
  readonly count: number;
  /** True for an init container that is not a sidecar. Later containers can reuse its devices. */
  readonly runsToCompletion: boolean;
  /** The devices that the container had earlier, for example before a reboot. It keeps them where possible. */
  readonly previous: readonly string[];
}

/** Queries the plugin for its preferred `count` devices out of `available`. `available` includes `required`. */
export type Prefer = (available: string[], required: string[], count: number) => Promise<readonly string[]>;

/**
 * `requests` are in start order, and `free` are the healthy devices that no other pod holds. Containers that can run at
 * the same time never share a device, whatever the plugin prefers.
 *
 * @returns the device IDs for each request
 * @throws Error when too few devices are free, or `prefer` fails
 */
export async function chooseDevices(
  requests: readonly DeviceRequest[],
  free: readonly string[],
  prefer: Prefer | undefined,
): Promise<string[][]> {
  const unused = new Set(free);
  const reusable = new Set<string>();
  const result: string[][] = [];
  for (const { container, count, runsToCompletion, previous } of requests) {
    const required = [...new Set([...reusable, ...previous.filter((id) => unused.has(id))])].slice(0, count);
    const available = new Set([...required, ...unused]);
    if (available.size < count)
      throw new Error(
        `container "${container}" requests ${count}, but the number of healthy, free devices is ${available.size}`,
      );
    const preferred = prefer && required.length < count ? await prefer([...available], required, count) : [];
    const ranked = new Set([...required, ...preferred.filter((id) => available.has(id)), ...available]);
    const ids = [...ranked].slice(0, count);
    for (const id of ids) {
      unused.delete(id);
      if (runsToCompletion) reusable.add(id);
      else reusable.delete(id);
    }
    result.push(ids);
  }
  return result;
}
