/** Counts and times as words, for goals and reports. */

/** `5912` -> `5,912`. Does not depend on the locale, so every machine prints the same. */
export function formatCount(count: number): string {
  return String(Math.round(count)).replace(/\B(?=(\d{3})+(?!\d))/g, ',');
}

/** A moment of the run: `18.42 s`. Three decimals distinguish moments that are close together. */
export function formatSeconds(ms: number, decimals = 2): string {
  return `${(ms / 1000).toFixed(decimals)} s`;
}

/** Duration of a run: `31.4 s`, `12 min 4 s`, `2 h 5 min`. */
export function formatDuration(ms: number): string {
  if (ms < 60_000) return `${(ms / 1000).toFixed(1)} s`;
  const seconds = Math.round(ms / 1000);
  if (seconds < 3600) return `${Math.floor(seconds / 60)} min ${seconds % 60} s`;
  return `${Math.floor(seconds / 3600)} h ${Math.floor((seconds % 3600) / 60)} min`;
}

/** `1 key`, `24 keys`. For `1 of 24 keys` the caller adds the first part. */
export function plural(count: number, one: string, many: string = `${one}s`): string {
  return `${formatCount(count)} ${count === 1 ? one : many}`;
}
