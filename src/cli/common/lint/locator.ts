/** Finds the line that a finding about a pod refers to. */

import { fields, text } from '../../../shared/base/json.ts';
import { ANNOTATION, ANNOTATION_PREFIX } from '../../../shared/wire/annotations.ts';
import type { ConfigMap } from '../../../shared/wire/kubernetes.ts';
import { LIST_KEY } from '../../../writer/list.ts';
import { type Origin, originOf } from '../manifests/origins.ts';
import type { Step } from '../manifests/yaml/lines.ts';
import { annotationsOf, type Workload } from '../model/workloads.ts';
import { placesIn } from '../references/places.ts';

export const ANNOTATIONS_WITH_LINES: readonly string[] = [
  ANNOTATION.env,
  ANNOTATION.secrets,
  ANNOTATION.asSecret,
];

export class Locator {
  readonly #original: object;
  readonly #workload: Workload;
  readonly #configMap: ConfigMap;

  /**
   * @param original the object that has the pod, as it is in the input
   * @param configMap the one that vault-templates names
   */
  constructor(original: object, workload: Workload, configMap: ConfigMap = {}) {
    this.#original = original;
    this.#workload = workload;
    this.#configMap = configMap;
  }

  /** @param line as in the init container's messages, which don't count leading blank lines */
  annotation(key: string, line?: number): Origin {
    const steps: Step[] = [...this.#workload.podPath, 'metadata', 'annotations', key];
    const blankLines = /^\s*/.exec(this.#valueOf(key))?.[0].match(/\n/g)?.length ?? 0;
    return this.field(steps, line && line + blankLines);
  }

  /** @param steps the path from the object to an annotation, which may be misplaced */
  field(steps: readonly Step[], line?: number): Origin {
    const origin = originOf(this.#original, steps, line);
    return origin.input ? { ...origin, field: { steps, line } } : origin;
  }

  /**
   * The place of a finding that has none of its own: the first of the pod's annotations whose name is in the message, or
   * vault-containers if the message quotes one of its entries.
   */
  annotationIn(message: string): Origin | undefined {
    const annotations = annotationsOf(this.#workload.pod);
    for (const [word] of message.matchAll(/(?<![\w./-])[\w./-]*\w/g)) {
      const key = [ANNOTATION_PREFIX + word, word].find((one) => Object.hasOwn(annotations, one));
      if (key && /[/_-]/.test(word)) return this.annotation(key);
    }
    const listed = this.#valueOf(ANNOTATION.containers).match(/[^,\s]+/g) ?? [];
    const isAboutList = listed.some((name) => message.includes(JSON.stringify(name)));
    return isAboutList ? this.annotation(ANNOTATION.containers) : undefined;
  }

  template(key: string, line?: number): Origin | undefined {
    if (!Object.hasOwn(fields(this.#configMap.data), key)) return undefined;
    return originOf(this.#configMap, ['data', key], line);
  }

  /**
   * Finds the line, the template, the reference or the writer's list that defines a file or variable.
   * @param lineInTemplate counts only for a template in the ConfigMap
   */
  output(name: string, lineInTemplate?: number): Origin | undefined {
    const defines = (line: string) =>
      line
        .replace(/[=[#].*/s, '')
        .split(',')
        .some((one) => one.trim() === name);
    for (const key of ANNOTATIONS_WITH_LINES) {
      const index = this.#valueOf(key).trimStart().split('\n').findIndex(defines);
      if (index >= 0) return this.annotation(key, index + 1);
    }
    return this.template(name, lineInTemplate) ?? this.#reference(name) ?? this.template(LIST_KEY);
  }

  /** @param output `SECRET#KEY` or `volume NAME` */
  #reference(output: string): Origin | undefined {
    const [name, key] = output.replace(/^volume /, '').split('#');
    const field = key === undefined ? '.volumes[].name' : '.secretKeyRef.name';
    const place = placesIn(this.#original, (value) => value === name).find(
      ({ path, steps, parents }) =>
        path.endsWith(field) &&
        fields(parents.at(-1))['key'] === key &&
        this.#workload.podPath.every((step, index) => step === steps[index]),
    );
    return place && originOf(this.#original, place.steps);
  }

  #valueOf(key: string): string {
    return text(annotationsOf(this.#workload.pod)[key]) ?? '';
  }
}
