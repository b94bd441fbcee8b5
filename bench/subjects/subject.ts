import type { Program } from '../rig/program.ts';

/** What a controller is given to work with. */
export interface ControllerEnvironment {
  readonly kube: { readonly host: string; readonly port: number };
  /** A folder with `token`, `ca.crt` and `namespace`, as a pod finds them. */
  readonly serviceAccountFolder: string;
  readonly vault: { readonly addr: string; readonly token: string };
  /** The controller's own namespace and headless Service. */
  readonly home: { readonly namespace: string; readonly service: string };
  /** Free ports of the machine. */
  readonly ports: { readonly metrics: number; readonly health: number; readonly peer: number };
  /** An empty folder for its configuration and its log. */
  readonly folder: string;
  /** The pod that it runs as, where there are several. */
  readonly podName?: string;
  /** This section of its configuration. */
  readonly namespaceRoles?: object | undefined;
  /** Sections that replace those of its usual configuration. */
  readonly sections?: object;
  /** It gets the heap that it would have in a container with this memory limit. */
  readonly limitMib?: number;
}

/** What an init container is given to work with. */
export interface InitEnvironment {
  readonly address: string;
  readonly port: number;
  readonly folder: string;
  /** The variables for its login and its secrets. */
  readonly settings: Readonly<Record<string, string>>;
}

/** The programs that are measured: ours, those of another version, or the floor. */
export interface Subject {
  readonly name: string;
  readonly role: 'floor' | 'ours';
  /** The folder with its built programs. The floor has none. */
  readonly dist?: string;
  /** Whether its configuration has a key of this name. */
  hasKey?(name: string): boolean;
  startController(environment: ControllerEnvironment): Promise<Program>;
  /** The floor has no init container. */
  startInit?(environment: InitEnvironment): Program;
}
