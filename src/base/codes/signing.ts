export const signingCodes = {
  SIGNING_BAD_KEY:
    "A key, an identity or a trusted root can't be used, or the password of a key is wrong.",
  SIGNING_NOT_VERIFIED: 'An image has no signature, or none of a signer that counts.',
} as const;
