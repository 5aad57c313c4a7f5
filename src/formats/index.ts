export { migratePlan } from './plan.ts';
