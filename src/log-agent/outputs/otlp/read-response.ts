/** Reads the body of a successful OTLP export. Pure. */
import { fromBinary, fromJsonString } from '@bufbuild/protobuf';
import {
  type ExportLogsServiceResponse,
  ExportLogsServiceResponseSchema,
} from '../../../gen/opentelemetry/proto/collector/logs/v1/logs_service_pb.ts';

/**
 * Returns undefined if the body is not an export response, which then confirms nothing. Some services reply to protobuf
 * with JSON.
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
