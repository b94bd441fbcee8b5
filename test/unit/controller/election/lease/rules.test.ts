import { leaseCore } from '../../../../support/rules/lease.ts';
import { testRules } from '../../../../support/rules/rules.ts';

testRules(new URL('rules/', import.meta.url), leaseCore);
