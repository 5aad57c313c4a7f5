/** `--env VARIANT=with-bug` plants the bug of a system. Without it, the programs are the correct twin. */
export const hasBug = process.env.VARIANT === 'with-bug';
