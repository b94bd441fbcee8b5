import { gossipCore, serfCore } from '../../../../support/rules/gossip.ts';
import { testRules } from '../../../../support/rules/rules.ts';

testRules(new URL('rules/memberlist/', import.meta.url), gossipCore);
testRules(new URL('rules/serf/', import.meta.url), serfCore);
