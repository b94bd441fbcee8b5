import { kubeContract } from '../contract/kube-contract.ts';
import { shared } from '../support/installation/shared.ts';
import { startControlPlane } from '../support/real/control-plane.ts';

kubeContract('kube-apiserver', await shared(startControlPlane()));
