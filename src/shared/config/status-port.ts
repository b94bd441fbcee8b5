/** This is apart from the configuration's schema, which the command line would otherwise load for each command. */
export const DEFAULT_STATUS_PORT = 9_180;
