// @ts-nocheck: only src/ is type-checked.
// Builds what runs: generated code first, then the bundle in dist/. `make build` calls it.
import { bundle } from './build/bundle.ts';
import { generateComposeSchema } from './build/compose-schema.ts';
import { generateInitTemplates } from './build/init-templates.ts';
import { generateInputValidators } from './build/input-validators.ts';

generateComposeSchema();
generateInitTemplates();
generateInputValidators();
await bundle();
