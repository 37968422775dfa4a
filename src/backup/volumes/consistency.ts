/**
 * How the data of a backup was read.
 *
 * - `snapshot`: from a crash-consistent snapshot of the volume.
 * - `unused`: from the volume itself, while no pod could write to it.
 * - `live`: file by file, while pods could write. Only hooks make such a backup consistent.
 */
export type Consistency = 'snapshot' | 'unused' | 'live';
