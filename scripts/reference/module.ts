/** docs/reference/module.md */
import { readFileSync } from 'node:fs';
import { packageUrl } from '../../src/core/index.ts';
import { fields } from '../../src/system/resolve.ts';
import { code, page, table } from './markdown.ts';

/** docs/reference/module.md: each group of fields with the comments of its type. */
export function modulePage(): string {
  const source = readFileSync(packageUrl('src/core/system-fields.ts'), 'utf8');
  const groups = [...source.matchAll(/^\/\*\* (.+) \*\/\nexport interface \w+ \{\n([\s\S]*?)^\}/gm)].flatMap(([, title, body = '']) => {
    const rows = [...body.matchAll(/\/\*\*([\s\S]*?)\*\/\s+(?:readonly )?(\w+)\??(\(.*?\))?/g)].map(
      ([, comment = '', name = '', parameters = '']) => [
        code(`${name}${parameters.replace(/\??: (?:\{.*\}|ReadonlyMap<.*>|\w+)/g, '')}`),
        fields.get(name)?.scope ?? '',
        comment.replace(/\s*\n\s*\*?\s*/g, ' ').trim(),
      ],
    );
    return [`## ${title}`, table(['field', 'applies to', 'meaning'], rows)];
  });
  return page(
    'Fields of a module',
    'What `defineSystem({ ... })` takes. [Test your own system](../guides/your-system.md) is the guide. Instead of `launch`, a module may give a [`protocol`](../guides/extending.md#protocols-over-env): a class over `Env` that runs as processes and in simulation.',
    'Such a module is one service, and the tables give its defaults and required fields. In an [application](../guides/applications.md#in-a-module), a field applies to the `service` that has it, or to the whole `run`. With `both`, the run and each service have their own value.',
    ...groups,
  );
}
