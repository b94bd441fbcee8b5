import { clusterCore } from '../../../../support/rules/cluster.ts';
import { testRules } from '../../../../support/rules/rules.ts';

testRules(new URL('rules/', import.meta.url), clusterCore);
