import * as fc from 'fast-check';

/**
 * Properties are tested with the same values each time, so that a new failure is caused by the current
 * change. SEED=n uses others.
 */
fc.configureGlobal({ seed: Number(process.env['SEED'] ?? 1) });

export { fc };
