import { raftCore } from '../../../../../support/rules/raft.ts';
import { testRules } from '../../../../../support/rules/rules.ts';

testRules(new URL('rules/', import.meta.url), raftCore);
