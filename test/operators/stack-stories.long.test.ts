import { expect, test, vi } from 'vitest';
import { findingsOnThreeNodes } from './stack-story.ts';

vi.setConfig({ testTimeout: 120_000 });

const { SEED = '1', SEEDS = '20' } = process.env;

test.for(Array.from({ length: Number(SEEDS) }, (_, index) => Number(SEED) + index))(
  'the story of seed %i keeps the laws on three nodes',
  async (seed) => expect((await findingsOnThreeNodes(seed)).join('\n')).toBe(''),
);
