/** One file of the build for all three: each further one splits the controller's own code, and slows its start. */
export { runDoctor } from '../../doctor/run-doctor.ts';
export { inject } from './inject.ts';
export { status } from './status.ts';
