/** Parses a text in Prometheus' format 0.0.4 into samples by name and labels. Throws an error if a strict parser would reject the text. */
export function parsePrometheus(text: string): ReadonlyMap<string, number> {
  const samples = new Map<string, number>();
  const types = new Map<string, string>();
  let family = '';
  if (!text.endsWith('\n')) throw new Error('the last line must end with a newline');
  for (const line of text.slice(0, -1).split('\n')) {
    const [, about, name = '', rest = ''] = /^# (HELP|TYPE) ([a-zA-Z_:][a-zA-Z0-9_:]*) (.+)$/.exec(line) ?? [];
    if (about === 'HELP') {
      if (types.has(name)) throw new Error(`${name} comes twice`);
      family = name;
    } else if (about === 'TYPE') {
      if (name !== family || types.has(name) || !/^(counter|gauge|histogram|summary|untyped)$/.test(rest))
        throw new Error(`out of place: ${line}`);
      types.set(name, rest);
    } else {
      const [, sample = '', labels = '', value] =
        /^([a-zA-Z_:][a-zA-Z0-9_:]*)(\{(?:[a-zA-Z_]\w*="[^"\\\n]*",?)+\})? (-?\d+(?:\.\d+)?(?:e[+-]?\d+)?|[+-]Inf|NaN)$/.exec(line) ?? [];
      const belongs = types.get(family) === 'histogram' ? sample.replace(/_(bucket|sum|count)$/, '') : sample;
      if (value === undefined || belongs !== family || !types.has(family)) throw new Error(`no sample of ${family}: ${line}`);
      if (samples.has(sample + labels)) throw new Error(`${sample + labels} comes twice`);
      samples.set(sample + labels, Number(value));
    }
  }
  for (const [name, type] of types) {
    if (type === 'counter' && !name.endsWith('_total')) throw new Error(`the counter ${name} must end with _total`);
    if (type === 'histogram') checkBuckets(name, samples);
  }
  return samples;
}

function checkBuckets(name: string, samples: ReadonlyMap<string, number>): void {
  const buckets = [...samples].flatMap(([sample, count]) => {
    const bound = sample.startsWith(`${name}_bucket`) ? /le="([^"]+)"/.exec(sample)?.[1] : undefined;
    return bound === undefined ? [] : [{ bound: bound === '+Inf' ? Number.POSITIVE_INFINITY : Number(bound), count }];
  });
  const rising = buckets.every(({ bound, count }, i) => bound > (buckets[i - 1]?.bound ?? 0) && count >= (buckets[i - 1]?.count ?? 0));
  const last = buckets.at(-1);
  if (!rising || last?.bound !== Number.POSITIVE_INFINITY || last.count !== samples.get(`${name}_count`))
    throw new Error(`the buckets of ${name} must rise to +Inf, which holds all: ${JSON.stringify(buckets)}`);
}
