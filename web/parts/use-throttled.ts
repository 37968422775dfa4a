import { useEffect, useRef, useState } from 'preact/hooks';

/** Follows `value`, but changes at most once per interval. The last value always arrives. */
export function useThrottled<T>(value: T, intervalMs: number): T {
  const [shown, setShown] = useState(value);
  const changedMs = useRef(Number.NEGATIVE_INFINITY);
  useEffect(() => {
    if (value === shown) return;
    const update = () => {
      changedMs.current = performance.now();
      setShown(value);
    };
    const timer = setTimeout(update, Math.max(0, changedMs.current + intervalMs - performance.now()));
    return () => clearTimeout(timer);
  }, [value, shown]);
  return shown;
}
