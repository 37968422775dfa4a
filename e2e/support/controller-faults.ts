/**
 * Preloaded into masters with `--import` to inject bugs into the StatefulSet controller. The controller's plan reads an
 * annotation that is usually absent. That read reaches this getter, which runs the fault named in the annotation
 * `example.com/fault`.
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
