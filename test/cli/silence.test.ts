import { expect, test } from 'vitest';
import { silenceCommand } from '../../src/cli/commands/silence.ts';

test.for(['soon', '30', '31d'])('`silence` refuses the duration %s', async (time) => {
  await expect(silenceCommand.run(['shop', time], {})).rejects.toMatchObject({
    code: 'CLI_USAGE',
    message: expect.stringContaining('a duration of up to 30 days, or off'),
  });
});
