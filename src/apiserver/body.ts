/** The body of a write: an object from an in-process caller, or raw bytes that are decoded after authorization. */
import type { FieldValidation } from '../api/codec/body.ts';
import type { TypedObject } from '../api/types.ts';

export type { FieldValidation };

export type Body =
  /** The server does not modify the object. */
  | { readonly object: TypedObject }
  | {
      readonly bytes: Uint8Array;
      /** The Content-Type as the client sent it. Undefined means JSON. */
      readonly contentType: string | undefined;
      readonly fieldValidation: FieldValidation;
    };

export interface WriteRequestOptions {
  readonly dryRun?: boolean | undefined;
  /** The owner of the written fields. Defaults to a name derived from `userAgent`. Required for apply. */
  readonly fieldManager?: string | undefined;
  /** The User-Agent header as the client sent it. */
  readonly userAgent?: string | undefined;
  /** Makes an apply take over fields that other managers own. */
  readonly force?: boolean | undefined;
}
