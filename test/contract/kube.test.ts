import { startEmbeddedPlane } from '../support/installation/servers/embedded-plane.ts';
import { shared } from '../support/installation/shared.ts';
import { kubeContract } from './kube-contract.ts';

kubeContract('the embedded API server', await shared(startEmbeddedPlane()));
