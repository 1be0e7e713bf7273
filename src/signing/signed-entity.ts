import { hash, type KeyObject, X509Certificate } from 'node:crypto';
import { BUNDLE_V01_MEDIA_TYPE, bundleFromJSON } from '@sigstore/bundle';
import { crypto, dsse } from '@sigstore/core';
import { type SignedEntity, toSignedEntity } from '@sigstore/verify';
import { integer, listOf, mapOf, object, parseJsonText, type Shape, text } from '../base/shape.ts';
import { cosign, type Signature } from '../model/supply-chain/signature.ts';
import { hashesOf } from './keys.ts';
import { statementType } from './sign.ts';
import { limitedJson } from '../base/json-limits.ts';

const legacyPayload = object({
  critical: object({ type: text, image: object({ 'docker-manifest-digest': text }) }),
});
const statement = object({ predicateType: text, subject: listOf(object({ digest: mapOf(text) })) });
const logEntry = object({
  SignedEntryTimestamp: text,
  Payload: object({ body: text, integratedTime: integer, logIndex: integer, logID: text }),
});

/**
 * A signature in the form that the library verifies. NOTE: the library doesn't read what was signed, so this function
 * makes sure that it is a signature of this digest, and not of another image or an attestation. Throws the reason.
 */
export function signedEntityOf(signature: Signature, digest: string): SignedEntity {
  return signature.format === 'bundle'
    ? ofBundle(signature.bundle, digest)
    : ofLegacy(signature, digest);
}

function ofBundle(json: string, digest: string): SignedEntity {
  const bundle = bundleFromJSON(JSON.parse(limitedJson(json, 'the signature')));
  const envelope = bundle.content.$case === 'dsseEnvelope' ? bundle.content.dsseEnvelope : null;
  if (envelope?.payloadType !== statementType) throw new Error('it is not a signature of an image');
  const { predicateType, subject } = read(statement, envelope.payload.toString('utf8'));
  if (predicateType !== cosign.predicateType) throw new Error('it is an attestation, not a signature');
  if (!subject.some((one) => `sha256:${one.digest['sha256']}` === digest))
    throw new Error('it is for another image');
  return withHashesOfKey(toSignedEntity(bundle), dsse.preAuthEncoding(statementType, envelope.payload));
}

function ofLegacy(
  { payloadBase64, annotations }: Extract<Signature, { format: 'legacy' }>,
  digest: string,
): SignedEntity {
  const payload = Buffer.from(payloadBase64, 'base64');
  const { type, image } = read(legacyPayload, payload.toString('utf8')).critical;
  if (type !== cosign.legacyPayloadType) throw new Error('it is not a signature of an image');
  if (image['docker-manifest-digest'] !== digest) throw new Error('it is for another image');
  const certificate = annotations['dev.sigstore.cosign/certificate'] ?? '';
  const logged = annotations['dev.sigstore.cosign/bundle'] ?? '';
  const certificates = certificate === '' ? null : [new X509Certificate(certificate).raw];
  const bundle = bundleFromJSON({
    mediaType: BUNDLE_V01_MEDIA_TYPE,
    verificationMaterial: {
      ...(certificates === null
        ? { publicKey: { hint: '' } }
        : {
            x509CertificateChain: {
              certificates: certificates.map((one) => ({ rawBytes: one.toString('base64') })),
            },
          }),
      tlogEntries: logged === '' ? [] : [logEntryOf(logged)],
    },
    messageSignature: {
      messageDigest: { algorithm: 'SHA2_256', digest: hash('sha256', payload, 'base64') },
      signature: annotations[cosign.signatureAnnotation],
    },
  });
  return withHashesOfKey(toSignedEntity(bundle, payload), payload);
}

/** NOTE: by itself, the library uses SHA-256 for every key. */
function withHashesOfKey(entity: SignedEntity, signed: Buffer): SignedEntity {
  const content = entity.signature;
  content.verifySignature = (key: KeyObject) =>
    hashesOf(key, 'its key').some((one) =>
      crypto.verify(signed, key, content.signature, one ?? undefined),
    );
  return entity;
}

function logEntryOf(json: string): object {
  const { SignedEntryTimestamp, Payload } = read(logEntry, json);
  const body = Buffer.from(Payload.body, 'base64').toString('utf8');
  const { kind, apiVersion } = read(object({ kind: text, apiVersion: text }), body);
  return {
    logIndex: String(Payload.logIndex),
    logId: { keyId: Buffer.from(Payload.logID, 'hex').toString('base64') },
    kindVersion: { kind, version: apiVersion },
    integratedTime: String(Payload.integratedTime),
    inclusionPromise: { signedEntryTimestamp: SignedEntryTimestamp },
    canonicalizedBody: Payload.body,
  };
}

function read<T>(shape: Shape<T>, json: string): T {
  const found = parseJsonText(shape, limitedJson(json, 'the signature'), 'signature');
  if (found.kind !== 'parsed') throw new Error("it can't be read");
  return found.value;
}
