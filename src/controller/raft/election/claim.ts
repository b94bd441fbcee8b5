/** What a Raft leader writes into the Lease that it holds: the term it was elected in (docs/adr/0015). */
export interface Claim {
  readonly cluster: string;
  /** How often the cluster has started again with new servers. */
  readonly epoch: number;
  /** Raft's term. Within an epoch each leader has a higher one than the leader before. */
  readonly term: number;
}

/** 15 digits: what a JavaScript number holds exactly. */
const CLAIM = /^(?<cluster>.+)\/(?<epoch>\d{1,15})\/(?<term>\d{1,15})$/;

/** The claim as text, for the annotation of the Lease. */
export function claimText({ cluster, epoch, term }: Claim): string {
  return `${cluster}/${epoch}/${term}`;
}

/** Undefined if the text is not a claim: people can edit the Lease. The next renewal repairs it. */
export function parseClaim(text: string | undefined): Claim | undefined {
  const { cluster, epoch, term } = CLAIM.exec(text ?? '')?.groups ?? {};
  if (cluster === undefined) return undefined;
  return { cluster, epoch: Number(epoch), term: Number(term) };
}

/**
 * Whether a leader with the claim `ours` may take the Lease at once from a holder with the claim `theirs`.
 * Only a later term of the same epoch may: its election proves that the earlier leader has stopped. Nothing
 * proves that between two epochs or two clusters.
 */
export function supersedes(ours: string, theirs: string): boolean {
  const [own, held] = [parseClaim(ours), parseClaim(theirs)];
  if (own === undefined || held === undefined) return false;
  return own.cluster === held.cluster && own.epoch === held.epoch && own.term > held.term;
}
