import {
  type AnsweringServer,
  answeringServer,
} from '../../../test/support/servers/answering-server.ts';

export const ROLE_ARN = 'arn:aws:iam::123456789012:role/uploads';

/** AWS STS on loopback. Its credentials are numbered, and last as long as the caller asks. */
export function mockSts(): Promise<AnsweringServer> {
  let issued = 0;
  const assumeRole = (seconds: number) => {
    issued += 1;
    return `<AssumedRoleUser><Arn>${ROLE_ARN}</Arn></AssumedRoleUser>
      <Credentials>
        <AccessKeyId>id-${issued}</AccessKeyId>
        <SecretAccessKey>key-${issued}</SecretAccessKey>
        <SessionToken>session-${issued}</SessionToken>
        <Expiration>${new Date(Date.now() + seconds * 1_000).toISOString()}</Expiration>
      </Credentials>`;
  };
  return answeringServer(({ body }) => {
    const form = new URLSearchParams(body);
    const action = form.get('Action');
    const result = action === 'AssumeRole' ? assumeRole(Number(form.get('DurationSeconds'))) : '';
    return {
      status: 200,
      body: `<${action}Response><${action}Result>${result}</${action}Result></${action}Response>`,
    };
  });
}
