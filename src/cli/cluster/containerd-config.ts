/** @deprecated A released import path. Use src/cli/host/containerd-config.ts. */
export * from '../host/containerd-config.ts';
