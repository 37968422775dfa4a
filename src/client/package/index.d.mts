/** The type declarations of `trimast/client`. */
import type { Kinds } from './kinds.ts';
import type { ApiErrorShape, Cluster, ConnectOptions } from './types.ts';

export type { TypedObject } from '../../api/types.ts';
export type { ListResult, ObjectKey, WatchEvent } from '../types.ts';
export type { Kind } from './kinds.ts';
export type { Cluster, ConnectOptions, CreatedObject, Informer, InformerOptions } from './types.ts';

/** Finds the cluster as kubectl does, and resolves when the cluster has responded. */
export declare function connect(options?: ConnectOptions): Promise<Cluster>;
export declare const kinds: Kinds;
export declare class ApiError extends Error implements ApiErrorShape {
  readonly reason: string;
  readonly code: number;
  toStatus(): ReturnType<ApiErrorShape['toStatus']>;
}
