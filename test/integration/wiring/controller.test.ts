/**
 * Each part of `startController` does its job, with what it is handed and with the keys of the configuration file.
 * The topics share one process, because loading the controller and starting Vault cost more than their tests.
 */
import './connections.ts';
import './delivery.ts';
import './election.ts';
import './running-pods.ts';
