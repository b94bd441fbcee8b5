import type { Ineligible } from '../../controller/delivery/eligibility.ts';
import { ObsoletePods } from '../../controller/delivery/obsolete-pods.ts';
import { InitImages } from '../../controller/disruption/init-images.ts';
import { PolicyProbe } from '../../shared/kube/policy-probe.ts';
import type { ControllerContext } from './context.ts';

/** What the admission policy adds to new pods, and how the pods fare with it. */
export interface InjectionWatch {
  readonly policy: PolicyProbe;
  readonly obsoletePods: ObsoletePods;
  readonly initImages: InitImages;
}

export function watchInjection(
  context: ControllerContext,
  onVerdict: (uid: string, why: Ineligible | undefined) => void,
): InjectionWatch {
  const { kube, clock } = context;
  const policy = new PolicyProbe({ ...context, client: kube });
  const obsoletePods = new ObsoletePods({ clock, policy, onVerdict });
  return { policy, obsoletePods, initImages: new InitImages(clock, obsoletePods) };
}
