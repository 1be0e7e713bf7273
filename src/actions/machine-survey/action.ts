import { surveyNode } from '../../api/needs.ts';
import { type Action, action } from '../action.ts';

export const surveyAction: Action = action(surveyNode, async (context, { body }) =>
  (await import('./on-node.ts')).surveyMachine(context, body),
);
