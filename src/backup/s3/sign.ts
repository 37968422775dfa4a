/** @deprecated A released import path. Use src/lib/s3/sign.ts. */
export * from '../../lib/s3/sign.ts';
