/** Rules about what is overwritten or removed: files, Secrets, workloads and records. */
import { noticedBy } from '../support/planted-fault/planted-fault.ts';

noticedBy('unit/pod/other-files', {}, [
  {
    title: "removes the app's data from a restored volume",
    file: 'src/pod/secrets/write/discard-files.ts',
    from: 'HIDDEN_NAME.test(name)',
    to: 'true',
  },
  {
    title: "leaves another pod's token in TOKEN_FILE",
    file: 'src/pod/sidecar/state-owner.ts',
    from: 'settings.tokenFile ?? []',
    to: '[]',
  },
  {
    title: "removes the app's own links",
    file: 'src/pod/secrets/write/file-links.ts',
    from: '=== join(DATA_LINK, name) &&',
    to: '&& name !== DATA_LINK &&',
  },
  {
    title: "removes the app's ca.crt",
    file: 'src/pod/credential/credential-files.ts',
    from: 'writeCa && ca === undefined',
    to: 'ca === undefined',
  },
  {
    title: 'gives every app the token',
    file: 'src/pod/credential/credential-files.ts',
    from: 'if (writeToken)',
    to: 'if (true)',
  },
  {
    title: "copies TOKEN_FILE into the app's volume",
    file: 'src/pod/credential/credential-files.ts',
    from: ' && files.isSameDirectory(dirname(path), credentialsPath)',
    to: '',
  },
]);

noticedBy('unit/pod/credential/credential-files', {}, [
  {
    title: "overwrites the app's ca.crt at the start",
    file: 'src/pod/credential/credential-files.ts',
    from: 'writeCa && ca !== undefined',
    to: 'ca !== undefined',
  },
  {
    title: "overwrites the app's ca.crt when Vault's CA changes",
    file: 'src/pod/credential/credential-files.ts',
    from: 'if (!settings.writeCa) return;',
    to: '',
  },
]);

noticedBy('unit/pod/secrets/write/file-set', {}, [
  {
    title: 'removes the copy that apps mount',
    file: 'src/pod/secrets/write/file-set.ts',
    from: ', COPY_FOLDER];',
    to: '];',
  },
  {
    title: 'removes the files for a moment before it replaces them',
    file: 'src/pod/secrets/write/file-set.ts',
    from: 'paths.has(path) ||',
    to: '',
  },
]);

noticedBy('unit/pod/secrets/write/outputs', {}, [
  {
    title: 'writes a new certificate beside the old key',
    file: 'src/pod/secrets/write/outputs.ts',
    from: " || answer.lifetime.kind === 'expiring'",
    to: '',
  },
]);

noticedBy('unit/pod/secrets/plan/agent-files', {}, [
  {
    title: 'lets an annotation name a file outside of the volume',
    file: 'src/pod/secrets/plan/agent-files.ts',
    from: '.every(isFileName)',
    to: '.every(Boolean)',
  },
]);

noticedBy('unit/pod/secrets/plan/references', {}, [
  {
    title: "lets an item's path leave its volume",
    file: 'src/pod/secrets/plan/references.ts',
    from: " && part !== '..'",
    to: '',
  },
  {
    title: "accepts an item's absolute path",
    file: 'src/pod/secrets/plan/references.ts',
    from: "!path.startsWith('/') &&",
    to: '',
  },
]);

noticedBy('unit/cli/inject/authors-parts', {}, [
  {
    title: 'takes a volume of the app for its own',
    file: 'src/cli/common/admission/uninject.ts',
    from: '!mountsAppVolume(mount)',
    to: 'true',
  },
  {
    title: "removes an author's own init container",
    file: 'src/cli/common/admission/uninject.ts',
    from: 'hasVolume && hasRoleVariable',
    to: 'true',
  },
  {
    title: "removes an author's mount of our volume",
    file: 'src/cli/common/admission/uninject.ts',
    from: ' && isAtFolder',
    to: '',
  },
  {
    title: 'replaces a volume that the author has declared',
    file: 'src/cli/common/admission/uninject.ts',
    from: '(isVolumeDeclaredByAuthor &&',
    to: '(false &&',
  },
]);

noticedBy('unit/writer/ownership', {}, [
  {
    title: 'overwrites the Secret of another release',
    file: 'src/writer/kept-secret.ts',
    from: 'writtenBy === this.#entry.annotations[WRITTEN_BY]',
    to: 'true',
  },
  {
    title: 'overwrites a Secret that has replaced its own',
    file: 'src/writer/kept-secret.ts',
    from: '? uid === this.#remembered?.uid',
    to: '? this.#remembered !== undefined',
  },
  {
    title: 'removes keys from a Secret that has changed',
    file: 'src/writer/kept-secret.ts',
    from: '{ resourceVersion: live.resourceVersion }',
    to: '{}',
  },
  {
    title: 'removes the owners of a Secret that has changed',
    file: 'src/writer/kept-secret.ts',
    from: 'resourceVersion: live.resourceVersion, ownerReferences',
    to: 'ownerReferences',
  },
  {
    title: 'takes an error of the API server for an unchanged list',
    file: 'src/writer/list-check.ts',
    from: 'answer.status === 403 || answer.status === 404',
    to: 'answer.status !== 200',
  },
]);

noticedBy('unit/writer/values', {}, [
  {
    title: 'writes a new password for each new pod',
    file: 'src/writer/never-written.ts',
    from: 'request.args === undefined && isGenerated(answer)',
    to: 'false',
  },
  {
    title: 'renders a template from an emptied secret',
    file: 'src/writer/never-written.ts',
    from: 'Object.keys(fieldsOf(answer)).length === 0',
    to: 'false',
  },
  {
    title: 'removes all keys of a Secret',
    file: 'src/writer/read-entry.ts',
    from: 'Object.keys(fieldsIn(json)).length === 0',
    to: 'false',
  },
  {
    title: 'overwrites a Secret with what it remembers',
    file: 'src/writer/entry-keeper.ts',
    from: 'before === undefined ? secret.remembered : undefined',
    to: 'secret.remembered',
  },
  {
    title: 'creates a Secret over one that has appeared',
    file: 'src/writer/kept-secret.ts',
    from: ' ?? ONLY_IF_ABSENT',
    to: '',
  },
]);

noticedBy('unit/controller/workloads/writes', {}, [
  {
    title: 'patches a workload without a last look',
    file: 'src/controller/workloads/act/roll-out.ts',
    from: "if (progress.state !== 'due') return;",
    to: '',
  },
  {
    title: 'writes a record after its term',
    file: 'src/controller/workloads/act/recorder.ts',
    from: 'if (!term.isValid(clock.now())) return;',
    to: '',
  },
  {
    title: 'claims annotations without the guard',
    file: 'src/controller/workloads/observe/fetcher.ts',
    from: '!(await isGuarded(kube, owner, signal)) ||',
    to: '!(await isGuarded(kube, owner, signal), true) ||',
  },
  {
    title: 'claims annotations after its term',
    file: 'src/controller/workloads/observe/fetcher.ts',
    from: ' || !this.#deps.term.isValid(clock.now())',
    to: '',
  },
  {
    title: 'keeps the records of namespaces that it does not watch',
    file: 'src/controller/workloads/act/records-api.ts',
    from: 'podScope(watch).includes(',
    to: 'Boolean(',
  },
  {
    title: "lets an owner's name lead to another namespace",
    file: 'src/controller/workloads/observe/workloads-api.ts',
    from: 'encodeURIComponent(',
    to: '(',
  },
]);

noticedBy('unit/controller/workloads/decide/pins', {}, [
  {
    title: 'records a version that has never worked as the one to read',
    file: 'src/controller/workloads/decide/pins.ts',
    from: 'if (!revision.hasWorked) return [];',
    to: '',
  },
  {
    title: 'gives the pods that are being replaced the new version',
    file: 'src/controller/workloads/decide/pins.ts',
    from: 'if (revision !== current) return kept;',
    to: '',
  },
]);

noticedBy('simulation/writers', {}, [
  {
    title: 'overwrites a Secret that has changed since it got it',
    file: 'src/writer/kept-secret.ts',
    from: 'live?.resourceVersion ?? ONLY_IF_ABSENT',
    to: 'undefined',
  },
]);

noticedBy('unit/writer/other-parties', {}, [
  {
    title: 'takes a Secret whose keys differ',
    file: 'src/writer/kept-secret.ts',
    from: 'throw new NotEqualError(keys)',
    to: '{}',
  },
  {
    title: 'takes a Secret without permission',
    file: 'src/writer/kept-secret.ts',
    from: ' && !this.#entry.takeOver && !this.#entry.takeOverIfEqual',
    to: ' && false',
  },
]);
