/** The variables of `--env`, of which a plan stores only the names. */
import { badInput, type Plan, worldNamed } from '../core/index.ts';
import { secretsOf } from './encodings.ts';

/** Variables of `--env`, by name. */
export type NodeEnvironment = Readonly<Record<string, string>>;

/** A variable name that a shell accepts. */
export const environmentNamePattern: RegExp = /^[A-Za-z_][A-Za-z0-9_]{0,127}$/;

/** Requires a value for each variable of the plan. A plan stores only the names, so the values must be given again to repeat a run. */
export function requireEnvironment({ system, world, name }: Plan, environment: NodeEnvironment): void {
  const wanted = system.env ?? [];
  if (!worldNamed(world).realProcesses && wanted.length > 0)
    throw badInput('env-simulated', `--env ${wanted.join(', ')}: a simulated node is no process, and has no environment`);
  const exposed = variableIn({ args: system.args, config: system.config }, environment);
  if (exposed !== undefined)
    throw badInput(
      'secret-in-plan',
      `the value of --env ${exposed} is also an argument or a setting of the nodes (--node-arg, \`args\`, \`config\`), which are stored in the plan. Let the node read the variable instead`,
    );
  const missing = wanted.filter((variable) => !Object.hasOwn(environment, variable));
  if (missing.length === 0) return;
  const again = missing.map((variable) => `--env ${variable}=VALUE`).join(' ');
  throw badInput(
    'env-missing',
    `the nodes of ${name} had ${missing.join(', ')} in their environment, and a plan does not hold the values: give ${again} (or --env NAME, for the value that your own environment has)`,
  );
}

/** A shorter value may be part of another word, so it must match a whole word. */
const PART_CHARS_MIN = 8;

/** The variable whose value occurs in `stored`, if there is one. */
function variableIn(stored: unknown, environment: NodeEnvironment): string | undefined {
  const texts = collectStringValues(stored);
  const found = Object.entries(environment).find(([, value]) =>
    secretsOf(value).some((secret) => texts.some((text) => holds(text, secret))),
  );
  return found?.[0];
}

function holds(text: string, secret: string): boolean {
  const isWordBefore = (at: number): boolean => /[\p{L}\p{N}]/u.test(text.charAt(at));
  for (let at = text.indexOf(secret); at >= 0; at = text.indexOf(secret, at + 1))
    if (secret.length >= PART_CHARS_MIN || !(isWordBefore(at - 1) || isWordBefore(at + secret.length))) return true;
  return false;
}

function collectStringValues(value: unknown): string[] {
  if (typeof value === 'string') return [value];
  return typeof value === 'object' && value !== null ? Object.values(value).flatMap(collectStringValues) : [];
}
