import { getInternalRoot, renewHostCertificate } from '../../../api/certificates.ts';
import { anyUser, type Rule } from '../rule.ts';

/** The root is public. The action that renews finds the project of the host. */
export const certificateRules: readonly Rule[] = [getInternalRoot, renewHostCertificate].map(anyUser);
