import type { VNode } from 'preact';
import { capitalized } from '../../../shared/base/explanation.ts';
import { timeLeft } from '../describe.ts';
import * as say from '../describe-controllers.ts';
import type { ControllerStatus } from '../status.ts';
import { Lines, Mark, Section, type StatusProps } from './sections.tsx';

export function Controllers({ status }: StatusProps): VNode {
  return (
    <Section title="Controllers">
      {status.controllers.map((controller) => (
        <Controller key={controller.pod} controller={controller} status={status} />
      ))}
    </Section>
  );
}

function Controller({ controller, status }: StatusProps & { controller: ControllerStatus }): VNode {
  const { pod, unreachable, credentials } = controller;
  const { severity, message } = say.stateOf(controller, status);
  const isQuiet = severity === 'ok' && pod !== status.leader?.pod;
  const news = unreachable ?? say.takeover(pod, status);
  return (
    <article class={`card controller ${isQuiet ? 'notice' : severity}`}>
      <h3>
        {pod} <span class="badge">{message}</span>
      </h3>
      {news && <p>{capitalized(news)}</p>}
      {say.fitnessOf(controller, status).map((line) => (
        <p key={line}>{capitalized(line)}</p>
      ))}
      <Lines lines={say.checksOf(controller, status)} />
      <ul>
        {credentials.map(({ name, expires, expiresSoon }, at) => (
          <li key={at} class={expiresSoon ? '' : 'quiet'}>
            {expiresSoon && <Mark severity="warning" />} {name}: {timeLeft(expires, status.time)}
          </li>
        ))}
      </ul>
    </article>
  );
}
