import assert from 'node:assert/strict';
import type { KubeClient, KubeRequest } from '../../../src/shared/kube/api/kube-client.ts';
import { FinalKubeError } from '../../../src/shared/kube/api/kube-error.ts';

/** An API server that gives these answers or errors in turn, and then repeats the last one. */
export function answering(...answers: unknown[]): KubeClient & { requests: KubeRequest[] } {
  const requests: KubeRequest[] = [];
  const json = async <T>(request: KubeRequest) => {
    const answer = answers[Math.min(requests.push(request), answers.length) - 1];
    if (answer instanceof Error) throw answer;
    return answer as T;
  };
  return { json, requests, stream: () => assert.fail('nothing is streamed'), close: () => {} };
}

/** The same, in a cluster that has none of the objects that are listed. */
export function answeringWithoutLists(...answers: unknown[]): KubeClient {
  const stream = () => {
    throw new FinalKubeError('notFound', 'list', 'HTTP 404');
  };
  return { ...answering(...answers), stream };
}
