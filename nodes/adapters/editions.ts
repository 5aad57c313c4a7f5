/** What the adapters add in later editions. A suite of an earlier one keeps the settings that its seeds had. */

/** Whether a search also draws the smallest batches and limits that the program accepts. */
export function drawsLimits(run: { readonly edition: number } | undefined): boolean {
  return run !== undefined && run.edition >= 2;
}

/** The values of a setting, and from edition 2 on also its limit. */
export function withLimit(values: readonly number[], limit: number, run: Parameters<typeof drawsLimits>[0]): readonly number[] {
  return drawsLimits(run) ? [...values, limit] : values;
}
