/** Nodes need absolute paths, like that of `--binary`. A plan for another checkout has a placeholder for the working folder in them. */
import type { Plan } from '../core/index.ts';

export const workingFolderMark = '{workingFolder}';

/** The plan with the placeholder in each path inside the working folder. */
export function portablePlan(plan: Plan): Plan {
  const folder = process.cwd();
  if (folder === '/') return plan;
  const inFolder = new RegExp(`(?<![\\w.}-])${folder.replace(/\W/g, '\\$&')}(?=/|$)`, 'g');
  return withSettings(plan, (text) => text.replace(inFolder, workingFolderMark));
}

/** The plan with this working folder in place of the placeholder. */
export function localPlan(plan: Plan, folder: string): Plan {
  return withSettings(plan, (text) => text.replaceAll(workingFolderMark, () => folder));
}

/** Changes each text that may reach the command line of a node. */
function withSettings(plan: Plan, change: (text: string) => string): Plan {
  const changed = <T>(value: T): T => JSON.parse(JSON.stringify(value), (_, item) => (typeof item === 'string' ? change(item) : item));
  const system = { ...plan.system, args: changed(plan.system.args), config: changed(plan.system.config) };
  const faults = plan.faults.map((step) => ('binary' in step ? changed(step) : step));
  return { ...plan, system, faults };
}
