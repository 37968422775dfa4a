/** The Prometheus protobuf exposition format: length-prefixed `io.prometheus.client.MetricFamily` messages. */
import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import { type Metric, type NativeBuckets, nativeSchema, nativeZeroThreshold, type Observations } from './metric.ts';

export const protobufContentType =
  'application/vnd.google.protobuf; proto=io.prometheus.client.MetricFamily; encoding=delimited';

const typeNumbers = { counter: 0, gauge: 1, histogram: 4 } as const;
/** Fields of the message `Metric`. */
const valueFields = { gauge: 2, counter: 3, histogram: 7 } as const;
const { Varint, Bit64, LengthDelimited } = WireType;

export function encodeFamilies(metrics: readonly Metric[]): Uint8Array {
  const out = new BinaryWriter();
  for (const metric of metrics) {
    const series = [...metric.series()];
    if (series.length === 0) continue;
    out.fork().tag(1, LengthDelimited).string(metric.name).tag(2, LengthDelimited).string(metric.help);
    out.tag(3, Varint).int32(typeNumbers[metric.type]);
    for (const [values, value] of series) {
      out.tag(4, LengthDelimited).fork();
      for (const [index, name] of (metric.labels ?? []).entries()) {
        out.tag(1, LengthDelimited).fork().tag(1, LengthDelimited).string(name);
        out
          .tag(2, LengthDelimited)
          .string(values[index] ?? '')
          .join();
      }
      out.tag(valueFields[metric.type], LengthDelimited).fork();
      if (typeof value === 'number') out.tag(1, Bit64).double(value);
      else writeHistogram(out, value);
      out.join().join();
    }
    out.join();
  }
  return out.finish();
}

function writeHistogram(out: BinaryWriter, { bounds, counts, sum, native }: Observations): void {
  let total = 0;
  for (const [index, bound] of bounds.entries()) {
    total += counts[index]!;
    out.tag(3, LengthDelimited).fork().tag(1, Varint).uint64(total).tag(2, Bit64).double(bound).join();
  }
  out
    .tag(1, Varint)
    .uint64(total + counts.at(-1)!)
    .tag(2, Bit64)
    .double(sum);
  if (native) writeNative(out, native);
}

/** Writes the buckets as spans of adjacent indexes, and each count as the difference from the previous count. */
function writeNative(out: BinaryWriter, { zeroCount, counts }: NativeBuckets): void {
  out.tag(5, Varint).sint32(nativeSchema).tag(6, Bit64).double(nativeZeroThreshold).tag(7, Varint).uint64(zeroCount);
  const spans: { readonly offset: number; length: number }[] = [];
  let [nextIndex, lastCount] = [0, 0];
  for (const [index, count] of [...counts].sort(([a], [b]) => a - b)) {
    if (spans.length > 0 && index === nextIndex) spans.at(-1)!.length++;
    else spans.push({ offset: index - nextIndex, length: 1 });
    out.tag(13, Varint).sint64(count - lastCount);
    [nextIndex, lastCount] = [index + 1, count];
  }
  for (const { offset, length } of spans)
    out.tag(12, LengthDelimited).fork().tag(1, Varint).sint32(offset).tag(2, Varint).uint32(length).join();
}
