/** Reads the body of a successful OTLP export. Pure. */
import { fromBinary, fromJsonString } from '@bufbuild/protobuf';
import {
  type ExportLogsServiceResponse,
  ExportLogsServiceResponseSchema,
} from '../../../gen/opentelemetry/proto/collector/logs/v1/logs_service_pb.ts';

/**
 * Decodes the body as protobuf or, because some services reply with it, as JSON. Returns undefined if it is not an
 * export response, in which case the batch is not confirmed.
 */
export function readResponse(body: Buffer, contentType = ''): ExportLogsServiceResponse | undefined {
  try {
    const isJson = body.length > 0 && contentType.includes('json');
    const response = isJson
      ? fromJsonString(ExportLogsServiceResponseSchema, body.toString())
      : fromBinary(ExportLogsServiceResponseSchema, body);
    // Text can be valid protobuf by chance. Unknown fields are trusted only in a body that is declared as protobuf.
    if (response.$unknown?.length && !contentType.includes('protobuf')) return undefined;
    return (response.partialSuccess?.rejectedLogRecords ?? 0n) < 0n ? undefined : response;
  } catch {
    return undefined;
  }
}
