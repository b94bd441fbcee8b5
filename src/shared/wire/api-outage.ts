/**
 * Whether an error from the API server says that the server is starting, stopping, overloaded or without etcd, and so
 * says nothing about the request. A webhook's failure lasts until someone repairs it, so that counts as a rejection.
 * @param error the status code and the message, such as `500 etcdserver: request timed out`
 */
export function saysApiOutage(error: string): boolean {
  return /^(?:429|50[234]|500 .*(?:etcdserver|rpc error))\b/.test(error) && !/webhook/.test(error);
}
