/** Rules about who gets a credential, and what a tenant or a stranger can make the programs trust. */
import { noticedBy } from '../support/planted-fault/planted-fault.ts';

noticedBy('unit/pod/login/push/check-token', {}, [
  {
    title: "accepts any role's token from a Vault that refuses lookups",
    file: 'src/pod/login/push/check-token.ts',
    from: 'if (role !== undefined) {\n      return pinMismatch(`',
    to: 'if (false) {\n      return pinMismatch(`',
  },
]);

noticedBy('unit/pod/login/push/target', {}, [
  {
    title: 'lets a push choose the Vault despite VAULT_ADDR',
    file: 'src/pod/login/push/target.ts',
    from: 'fixed !== undefined',
    to: 'false',
  },
]);

noticedBy('unit/controller/delivery/eligibility', {}, [
  {
    title: "takes the service accounts from another role's rule",
    file: 'src/controller/delivery/eligibility.ts',
    from: 'roleRules.filter(',
    to: 'namespaceRules.filter(',
  },
  {
    title: "takes hostNetwork from another service account's rule",
    file: 'src/controller/delivery/eligibility.ts',
    from: 'accountRules.some(',
    to: 'roleRules.some(',
  },
]);

noticedBy('unit/controller/delivery/closed-pods', {}, [
  {
    title: "pushes a named role's token through a reverse connection",
    file: 'src/controller/delivery/eligibility.ts',
    from: ' && usesNamespaceRole &&',
    to: ' &&',
  },
  {
    title: "pushes through a reverse connection from a node's address",
    file: 'src/controller/delivery/eligibility.ts',
    from: ' && !hostNetwork\n',
    to: '\n',
  },
]);

noticedBy('unit/controller/delivery/authorization', {}, [
  {
    title: 'pushes the token of a role that the pod no longer names',
    file: 'src/controller/delivery/delivery-controller.ts',
    from: 'qualifiedName(a.role) === qualifiedName(b.role) &&',
    to: '',
  },
]);

noticedBy('unit/controller/delivery/credential-source', {}, [
  {
    title: 'mints for a role that was not authorized',
    file: 'src/controller/delivery/credential-source.ts',
    from: 'approle.toLowerCase() === role',
    to: 'true',
  },
]);

noticedBy('unit/controller/delivery/namespace-roles', {}, [
  {
    title: 'creates any role that a pod names',
    file: 'src/controller/delivery/namespace-roles.ts',
    from: ' || role.name !== pod.namespace',
    to: '',
  },
  {
    title: "creates an administrator's role",
    file: 'src/controller/delivery/namespace-roles.ts',
    from: "role.kind === 'named'",
    to: 'false',
  },
  {
    title: 'overwrites a role after any refusal',
    file: 'src/controller/delivery/namespace-roles.ts',
    from: '!isRoleMissing(error) ||',
    to: '',
  },
]);

noticedBy('unit/controller/workloads/granted-paths', {}, [
  {
    title: 'lets every namespace follow the paths of one',
    file: 'src/controller/pods/granted-paths.ts',
    from: '.filter(applies)',
    to: '',
  },
]);

noticedBy('unit/writer/restarts', {}, [
  {
    title: 'keeps a key that has a KV value in it',
    file: 'src/writer/read-entry.ts',
    from: 'isMixed ? [] :',
    to: 'false ? [] :',
  },
]);

noticedBy('unit/pod/secrets/waiting', {}, [
  {
    title: 'names a field that comes from a secret',
    file: 'src/pod/secrets/template/template.ts',
    from: ' && includes(source, name)',
    to: '',
  },
]);

noticedBy('unit/controller/delivery/pod-voice', {}, [
  {
    title: 'takes any text for a field',
    file: 'src/shared/wire/mistakes.ts',
    from: 'WORD.test(value)',
    to: 'true',
  },
  {
    title: 'advises any rule',
    file: 'src/shared/wire/mistakes.ts',
    from: "!isGrantable(sent['rule'])",
    to: 'false',
  },
  {
    title: 'lets a pod close the quotation marks',
    file: 'src/shared/base/explanation.ts',
    from: '[“”„‟″〞]',
    to: '[“]',
  },
]);

noticedBy('unit/controller/workloads/real-secrets', {}, [
  {
    title: 'believes any writer',
    file: 'src/shared/kube/writer-access.ts',
    from: 'status?.allowed === true',
    to: 'true',
  },
]);

noticedBy('unit/controller/freshness/served-secrets.slow', {}, [
  {
    title: "writes any pod's report into another namespace",
    file: 'src/controller/freshness/writers/served-secrets.ts',
    from: 'review === true',
    to: 'true',
  },
  {
    title: 'lets another account announce a recovery',
    file: 'src/controller/freshness/writers/served-secrets.ts',
    from: 'isSameAccount(known.reporter, reporter)',
    to: 'true',
  },
]);
