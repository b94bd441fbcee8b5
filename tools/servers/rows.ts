/** Makes the rows of table.ts, by the project or registry that a program comes from. */

import { basename } from 'node:path';
import supply from '../supply.json' with { type: 'json' };
import { goModuleVersion } from './go-module-version.ts';
import type { CondaSource, DebianSource, GoSource, Server } from './server.ts';

const containerdModule = 'github.com/containerd/containerd/v2';
const velero = 'github.com/vmware-tanzu/velero';
export const HALF_A_MINUTE = 'about half a minute the first time';

/** Without these, a server built from its module reports version 0.0.0. */
function kubernetesStamps(version: string): string[] {
  const [major, minor] = version.split('.');
  const values = [`gitVersion=v${version}`, `gitMajor=${major}`, `gitMinor=${minor}`];
  return values.map((value) => `k8s.io/component-base/version.${value}`);
}

/** How long a build takes the first time, and the disk space that it needs. */
type Cost = readonly [takes: string, needsMegabytes: number];

/** A program that is built from a Go module. Its variable is its name in capitals: `KUBE_APISERVER`. */
export function ofGo(
  name: string,
  version: string,
  cost: Cost,
  from: Omit<GoSource, 'kind'>,
): Server {
  const env = name.toUpperCase().replaceAll('-', '_');
  const [takes, needsMegabytes] = cost;
  return { name, version, env, file: name, takes, needsMegabytes, source: { kind: 'go', ...from } };
}

/** A program of Kubernetes. One tools module builds all of them. */
export function ofKubernetes(name: string, takes: string, how: Partial<GoSource> = {}): Server {
  const { folder = 'kubernetes' } = how;
  const version = goModuleVersion(folder, 'k8s.io/kubernetes');
  return ofGo(name, version, [takes, 4_000], {
    ...how,
    folder,
    package: `k8s.io/kubernetes/cmd/${name}`,
    stamps: kubernetesStamps(version),
  });
}

/** Another version of a program, for the long tests. Its variable has a prefix: `NEWER_KUBELET`. */
export function ofOtherCluster(version: 'minimum' | 'newer', name: string): Server {
  const takes =
    name === 'kube-apiserver'
      ? 'about 10 minutes the first time'
      : 'a few minutes after kube-apiserver';
  const server = ofKubernetes(name, takes, {
    folder: `kubernetes-${version}`,
    isUnoptimized: true,
  });
  return { ...server, env: `${version.toUpperCase()}_${server.env}` };
}

export function ofContainerd(name: string): Server {
  return ofGo(name, goModuleVersion('containerd', containerdModule), [HALF_A_MINUTE, 1_000], {
    folder: 'containerd',
    package: `${containerdModule}/cmd/${name}`,
    tags: ['no_btrfs', 'no_devmapper', 'no_zfs'],
  });
}

/** A program whose main package is the root of its module, or a folder in it. */
export function ofModule(name: string, module: string, path = module): Server {
  const cost: Cost = ['about 3 minutes the first time', 2_000];
  return ofGo(name, goModuleVersion(name, module), cost, { folder: name, package: path });
}

/** Raise it when the program's main.go changes, so that it is built again. */
const raftMemberVersion = 1;

/** A server of hashicorp/raft that the tests control, with one version of that module. */
export function ofHashicorpRaft(name: string, modfile: string): Server {
  const source = { folder: 'raft-member', modfile, package: '.' };
  const raft = goModuleVersion(source.folder, 'github.com/hashicorp/raft', modfile);
  return ofGo(name, `${raft}-${raftMemberVersion}`, [HALF_A_MINUTE, 300], source);
}

/** The External Secrets Operator with its CRDs, and without the providers whose SDKs take most of the time to build. */
export function ofExternalSecrets(name: string): Server {
  const module = 'github.com/external-secrets/external-secrets';
  const only = (path: string) => `package register\n\nimport _ "${module}/pkg/${path}"\n`;
  const replaced = {
    'pkg/provider/register/register.go': only('provider/vault'),
    'pkg/generator/register/register.go': only('generator/password'),
  };
  // A benchmark measures its CPU time. The suffix keeps an unoptimized build in someone's cache from being used for that.
  const version = `${goModuleVersion(name, module)}+optimized`;
  return ofGo(name, version, ['about 6 minutes the first time', 2_000], {
    folder: name,
    package: '.',
    copy: { module, replaced, kept: ['deploy/crds/bundle.yaml'] },
  });
}

/** Argo CD's two controllers and its repo server, as subcommands, without its API server and command line. */
export function ofArgoCd(name: string): Server {
  const module = 'github.com/argoproj/argo-cd/v3';
  const main = `package main

import (
	controller "${module}/cmd/argocd-application-controller/commands"
	applicationSets "${module}/cmd/argocd-applicationset-controller/commands"
	repoServer "${module}/cmd/argocd-repo-server/commands"
	"github.com/spf13/cobra"
)

func main() {
	root := &cobra.Command{}
	root.AddCommand(controller.NewCommand(), applicationSets.NewCommand(), repoServer.NewCommand())
	cobra.CheckErr(root.Execute())
}
`;
  const crds = ['application', 'applicationset', 'appproject'].map(
    (kind) => `manifests/crds/${kind}-crd.yaml`,
  );
  const version = goModuleVersion(name, module);
  return ofGo(name, `${version}-1`, ['about 6 minutes the first time', 4_000], {
    folder: name,
    package: './cmd',
    stamps: [`${module}/common.version=${version}`],
    isUnoptimized: true,
    copy: {
      module,
      replaced: { 'cmd/main.go': main },
      kept: [...crds, 'hack/git-verify-wrapper.sh'],
    },
  });
}

/** A program of Argo Rollouts, with the CRDs that its controller needs. */
export function ofArgoRollouts(name: string, command: string, takes: string): Server {
  const [folder, module] = ['argo-rollouts', 'github.com/argoproj/argo-rollouts'];
  const analyses = ['analysis-run', 'analysis-template', 'cluster-analysis-template'];
  const kept = ['rollout', 'experiment', ...analyses].map(
    (kind) => `manifests/crds/${kind}-crd.yaml`,
  );
  return ofGo(name, goModuleVersion(folder, module), [takes, 4_000], {
    folder,
    package: `./cmd/${command}`,
    isUnoptimized: true,
    copy: { module, replaced: {}, kept },
  });
}

/** kube-router without the SDK of AWS, which is slow to build. NetworkPolicies don't need it. */
export function ofKubeRouter(name: string): Server {
  const module = 'github.com/cloudnativelabs/kube-router/v2';
  const withoutAws = `package routing

func (nrc *NetworkRoutingController) disableSourceDestinationCheck() {}
`;
  return ofGo(name, goModuleVersion(name, module), ['about 2 minutes the first time', 2_000], {
    folder: name,
    package: './cmd/kube-router',
    isUnoptimized: true,
    copy: { module, replaced: { 'pkg/controllers/routing/aws.go': withoutAws }, kept: [] },
  });
}

/** A controller of Flux, with its CRDs. One tools module builds all three. */
export function ofFlux(name: string, takes: string): Server {
  const module = `github.com/fluxcd/${name}`;
  return ofGo(name, goModuleVersion('flux', module), [takes, 4_000], {
    folder: 'flux',
    package: module,
    isUnoptimized: true,
    crds: 'config/crd/bases',
  });
}

/** A program of Velero, or the tests' plugin for it. One tools module builds all three. */
export function ofVelero(name: string, takes: string, path = `${velero}/cmd/${name}`): Server {
  const version = goModuleVersion('velero', velero);
  // Raise the last number when the plugin's main.go changes.
  return ofGo(name, `${version}-1`, [takes, 4_000], {
    folder: 'velero',
    package: path,
    stamps: [`${velero}/pkg/buildinfo.Version=v${version}`],
    isUnoptimized: true,
  });
}

/** A program from Debian. `member` is its path in the package. */
export function ofDebian(
  env: string,
  member: string,
  from: Omit<DebianSource, 'kind' | 'member'>,
): Server {
  const name = basename(member);
  const source: DebianSource = { kind: 'debian', member, ...from };
  const takes = 'a few seconds';
  return { name, version: 'of-debian', env, file: name, takes, needsMegabytes: 300, source };
}

/** A program from PostgreSQL 15, the version in Debian 12. */
export function ofPostgres(env: string, name: string): Server {
  return ofDebian(env, `usr/lib/postgresql/15/bin/${name}`, {
    package: 'postgresql-15',
    libraries: ['libpq5', 'libicu72', 'libxml2', 'libldap-2.5-0', 'libsasl2-2'],
  });
}

/** A program of Docker from Debian 13, because `make push` needs a newer one than Debian 12 has. */
export function ofDocker(env: string, member: string, debianPackage: string): Server {
  return ofDebian(env, member, { package: debianPackage, suite: 'trixie' });
}

/** A program from conda-forge. */
export function ofConda(
  env: string,
  name: CondaSource['pin'],
  more: Partial<CondaSource> = {},
): Server {
  const { version } = supply.conda[name];
  const source: CondaSource = { kind: 'conda', pin: name, member: `bin/${name}`, ...more };
  const file = basename(source.member);
  return { name, version, env, file, takes: 'about half a minute', needsMegabytes: 600, source };
}

/** An older version of a program, for the long tests. Its variable has a prefix: `OLDER_KUBELET`. */
export function ofOlderCluster(name: CondaSource['pin'], condaPackage: string): Server {
  return {
    name,
    version: supply.conda[name].version,
    env: `OLDER_${name.toUpperCase().replaceAll('-', '_')}`,
    file: name,
    takes: 'a few seconds',
    needsMegabytes: 1_500,
    source: { kind: 'conda', pin: name, package: condaPackage, member: `bin/${name}` },
  };
}
