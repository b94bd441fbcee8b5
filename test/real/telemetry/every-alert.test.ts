/** What holds for all alerts. Each scenario is a cluster of its own, so that one run of promtool tests many. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { promtool } from '../../support/real/prometheus.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';
import {
  ALERT_CAUSES,
  type AlertCause,
  type Course,
} from '../../support/telemetry/alert-causes.ts';
import { type AlertRule, alertRules } from '../../support/telemetry/monitoring-files.ts';

const RULES = alertRules();
const FIRING = 'max by (cluster) (ALERTS{alertstate="firing"})';
/** The minute in which each problem begins. */
const START = 2;

/** A stretch of a problem, as one controller reports it. */
interface Episode {
  readonly cluster: string;
  readonly from: number;
  readonly until: number;
  readonly instance?: string;
  /** The minutes in which this controller is scraped. By default, all. */
  readonly scraped?: readonly [from: number, until: number];
  /** The controller is scraped only once a minute, beginning with `scraped`. */
  readonly isScrapedRarely?: true;
  readonly team?: string;
  readonly hasOtherCause?: boolean;
}

/** It shares the store in every trial, and must neither hide nor raise an alert. */
const HEALTHY: Episode = { cluster: 'healthy', from: 0, until: 0 };

interface Trial {
  readonly cause: AlertCause;
  readonly rule?: AlertRule;
  readonly minutes: number;
  readonly episodes: readonly Episode[];
  /** For each query, the values of `cluster` that it must have returned at some time. */
  readonly seen: Readonly<Record<string, readonly string[]>>;
}

function ruleOf({ alert }: AlertCause): AlertRule {
  return RULES.find((one) => one.alert === `KubernetesVault${alert}`) ?? assert.fail(alert);
}

/** The minutes of the scrapes, which are 30 seconds apart. */
function scrapes(from: number, until: number): number[] {
  return Array.from({ length: 2 * (until - from) + 1 }, (_, at) => from + at / 2);
}

function valuesOf(course: Course, episode: Episode, minutes: number): string {
  const [first, last] = episode.scraped ?? [0, Number.POSITIVE_INFINITY];
  let count = 0;
  const values = scrapes(0, minutes).map((minute) => {
    const hasProblem = episode.from <= minute && minute < episode.until;
    if ('step' in course && hasProblem) count += course.step;
    const value = 'step' in course ? count : course[hasProblem ? 0 : 1];
    return first <= minute && minute < last ? value : undefined;
  });
  const step = episode.isScrapedRarely ? 2 : 1;
  const sampleOf = (value: number | undefined, at: number) => {
    if ((at - 2 * first) % step !== 0) return '_';
    return value ?? (values[at - step] === undefined ? '_' : 'stale');
  };
  return values.map(sampleOf).join(' ');
}

/** The series `problem` tells the queries when the problem exists. */
function seriesOf({ cause, episodes, minutes }: Trial): object[] {
  const courses = Object.entries(cause.series).map(([name, course]): [string, Course] => [
    `kubernetesvault_${name}`,
    course,
  ]);
  const [usual = '', other = ''] = cause.causes ?? [];
  return [...episodes, HEALTHY].flatMap((episode, at) => {
    const { cluster, instance = 'a', team = 'shop', hasOtherCause } = episode;
    const target = `{cluster="${cluster}",namespace="kubernetes-vault",instance="${instance}",`;
    return [...courses, [`problem{episode="${at}"}`, [1]] as const].map(([name, course]) => ({
      series: (hasOtherCause ? name.replace(usual, other) : name)
        .replace('TEAM', team)
        .replace('{', target),
      values: valuesOf(course, episode, minutes),
    }));
  });
}

async function verify(trials: readonly Trial[]): Promise<void> {
  const folder = new ScratchFolder('every-alert');
  const files = trials.map((trial, at) => {
    const { cause, rule = ruleOf(cause), minutes, seen } = trial;
    const rules = JSON.stringify({ groups: [{ name: 'one', rules: [rule] }] });
    const queries = Object.entries(seen).map(([query, clusters]) => ({
      expr: `group by (cluster) (last_over_time((${query})[${minutes * 60}s:30s]))`,
      eval_time: `${minutes * 60}s`,
      exp_samples: clusters.map((cluster) => ({ labels: `{cluster="${cluster}"}`, value: 1 })),
    }));
    const group = { interval: '30s', input_series: seriesOf(trial), promql_expr_test: queries };
    const text = JSON.stringify({
      rule_files: [folder.write(`rules-${at}.yaml`, rules)],
      evaluation_interval: '30s',
      tests: [{ name: cause.alert, ...group }],
    });
    return folder.write(`${cause.alert}-${at}.yaml`, text);
  });
  await promtool('test', 'rules', ...files).finally(() => folder.remove());
}

const now = (condition: string) => `on () (vector(time() / 60) ${condition})`;
const DURING = 'max by (cluster) (problem)';
const STARTS = `${FIRING} unless max by (cluster) (ALERTS{alertstate="firing"} offset 30s)`;
const ENDS = `max by (cluster) (ALERTS{alertstate="firing"} offset 30s) unless ${FIRING}`;

test('every alert has a cause here', () => {
  assert.deepEqual(
    ALERT_CAUSES.map((cause) => ruleOf(cause).alert).sort(),
    RULES.map(({ alert }) => alert).sort(),
  );
});

test('an alert starts only while its problem exists and has lasted, and ends after it', () =>
  verify(
    ALERT_CAUSES.map((cause) => {
      const { minutes, lingers, isAboutPast } = cause;
      const episodes = scrapes(0.5, minutes + 1).map((length) => ({
        cluster: String(length),
        from: START,
        until: START + length,
      }));
      const recently = `max by (cluster) (last_over_time(problem[${lingers * 60 + 1}s]))`;
      const seen = {
        [`max by (cluster) (ALERTS{alertstate="firing",cluster="${minutes + 1}"})`]: [
          String(minutes + 1),
        ],
        [`${FIRING} and ${now(`< ${START + minutes}`)}`]: [],
        [`${FIRING} unless ${recently}`]: [],
        ...(!isAboutPast && { [`${STARTS} unless ${DURING}`]: [] }),
      };
      return { cause, minutes: START + minutes + lingers + 3, episodes, seen };
    }),
  ));

test('an alert that counts past events says so', () => {
  const ofPast = ALERT_CAUSES.filter(({ isAboutPast }) => isAboutPast);
  for (const { alert, annotations } of ofPast.map(ruleOf))
    assert.match(annotations.summary, /in the last \d+ minutes/i, alert);
});

/** As a label, the text can be queried. */
function withTextAsLabel(cause: AlertCause): AlertRule {
  const rule = ruleOf(cause);
  const { summary, description } = rule.annotations;
  return { ...rule, labels: { ...rule.labels, text: `${summary} ${description}` } };
}

test('an alert has a command that changes something only while the problem exists, and says how to check before an overwrite', () =>
  verify(
    ALERT_CAUSES.map((cause) => {
      const { alert, minutes, lingers } = cause;
      const saying = (text: string) => `max by (cluster) (ALERTS{alertstate="firing",${text}})`;
      const repairs = saying('text=~".*(kubectl|helm|vault kv) .*"');
      const overwrites = 'text=~".*vault kv (rollback|put|patch|delete|undelete).*"';
      const checks = '.*first check.*`vault kv metadata get.*then run.*';
      const seen = {
        [FIRING]: ['a'],
        [repairs]: /^(Rollout|SecretsExpiring)/.test(alert) ? ['a'] : [],
        [`${repairs} unless ${DURING}`]: [],
        [saying(`${overwrites},text!~"${checks}"`)]: [],
      };
      const episodes = [{ cluster: 'a', from: START, until: START + minutes + 1 }];
      const rule = withTextAsLabel(cause);
      return { cause, rule, minutes: START + minutes + lingers + 2, episodes, seen };
    }),
  ));

/** Does what the Prometheus Operator does with `enforcedNamespaceLabel`, which OpenShift sets. */
function withEnforcedNamespace(cause: AlertCause): AlertRule {
  const { expr, labels, ...rest } = ruleOf(cause);
  return {
    ...rest,
    expr: expr.replace(
      /\b(kubernetesvault_\w+|ALERTS)(?:\{([^}]*)\})?/g,
      '$1{namespace="kubernetes-vault",$2}',
    ),
    labels: { ...labels, namespace: 'kubernetes-vault' },
  };
}

test('an alert fires once for each team if Prometheus overwrites the label namespace', () =>
  verify(
    ALERT_CAUSES.map((cause) => {
      const hasTeam = Object.keys(cause.series).some((name) => name.includes('TEAM'));
      const teams = hasTeam ? ['shop', 'billing'] : ['shop'];
      const minutes = START + cause.minutes + 2;
      const episodes = teams.map((team) => ({ cluster: 'a', from: START, until: 99, team }));
      const ofTeams = `ALERTS{alertstate="firing",app_namespace=~"${hasTeam ? teams.join('|') : ''}"}`;
      const seen = {
        [`count by (cluster) (${ofTeams}) == ${teams.length} and ${now(`== ${minutes}`)}`]: ['a'],
      };
      return { cause, rule: withEnforcedNamespace(cause), minutes, episodes, seen };
    }),
  ));

/** The problem lasts, and at each possible time another controller or another cause takes over after `gap` minutes. */
function throughChange(cause: AlertCause, gap: number, change: Partial<Episode>): Trial {
  const minutes = START + cause.minutes + 6;
  const times = scrapes(START + 0.5, START + cause.minutes + 2);
  const episodes = times.flatMap((at): Episode[] => {
    const problem = { cluster: String(at), from: START, until: 99 };
    return [
      { ...problem, scraped: [0, at] },
      { ...problem, scraped: [at + gap, 99], ...change },
    ];
  });
  const due = now(`>= ${START + cause.minutes + gap + 0.5}`);
  const seen = { [`${DURING} and ${due} unless ${FIRING}`]: [], [ENDS]: [] };
  return { cause, minutes, episodes, seen: { ...seen, [FIRING]: times.map(String) } };
}

test('a change of leader neither restarts the wait nor ends the alert', () =>
  verify(
    ALERT_CAUSES.filter(({ ofLeader }) => ofLeader).map((cause) =>
      throughChange(cause, 0.5, { instance: 'b' }),
    ),
  ));

test('with one scrape a minute, a change of leader does not end the alert', () =>
  verify(
    ALERT_CAUSES.filter(({ ofLeader }) => ofLeader).map((cause) => {
      const lastScrape = START + cause.minutes + 3;
      // The old leader may last for a minute after its last scrape, and the new one may lead for a minute before its first.
      const gaps = scrapes(1.5, 2.5);
      const episodes = gaps.flatMap((gap): Episode[] => {
        const problem = {
          cluster: String(gap),
          from: START,
          until: 99,
          isScrapedRarely: true,
        } as const;
        return [
          { ...problem, scraped: [0, lastScrape + 0.5] },
          { ...problem, scraped: [lastScrape + gap, 99], instance: 'b' },
        ];
      });
      const seen = { [FIRING]: gaps.map(String), [ENDS]: [] };
      return { cause, minutes: lastScrape + 5, episodes, seen };
    }),
  ));

const WITH_CAUSES = ALERT_CAUSES.filter(({ causes }) => causes);

test('neither does a change of cause', () =>
  verify(WITH_CAUSES.map((cause) => throughChange(cause, 0, { hasOtherCause: true }))));

test('a brief second cause beside a lasting one raises no second alert', () =>
  verify(
    WITH_CAUSES.map((cause) => {
      const from = START + cause.minutes + 2;
      const episodes = [
        { cluster: 'a', from: START, until: 99 },
        { cluster: 'a', from, until: from + 1, hasOtherCause: true },
      ];
      const seen = { [FIRING]: ['a'], 'count by (cluster) (ALERTS) > 1': [] };
      return { cause, minutes: from + 2, episodes, seen };
    }),
  ));
