/** Replaces `preact/hooks` for server-side rendering, where components are rendered once and effects must not run. */
export * from 'preact/hooks';

export const useEffect = () => undefined;
export const useLayoutEffect = () => undefined;
