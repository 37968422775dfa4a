/**
 * Preloaded into masters (`--import`) to plant bugs in the StatefulSet controller. Its plan looks up one annotation that
 * is usually absent; the lookup ends in this getter, which misbehaves as the annotation `example.com/fault` says.
 */
const faults: Record<string, () => void> = {
  block() {
    for (;;);
  },
  allocate() {
    for (const kept = []; ; ) kept.push(new Array(10_000).fill(kept.length));
  },
  throw() {
    throw new TypeError('planted bug');
  },
  uncaught: () => void setTimeout(faults.throw!),
  unhandled: () => void Promise.resolve().then(faults.throw),
  microtasks: () =>
    void (async () => {
      for (;;) await undefined;
    })(),
};

Object.defineProperty(Object.prototype, 'trimast.io/replace-broken-pods', {
  get(this: Record<string, string>) {
    faults[this['example.com/fault'] ?? '']?.();
    return undefined;
  },
});
