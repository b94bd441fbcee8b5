/** The script for a pod that asks for no secrets. */
import { runInit } from './run-init.ts';

void runInit(undefined);
