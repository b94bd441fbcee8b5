/** Matches a text that is not final: it has any tool's placeholder or an escape for Helm's --set, or it is encrypted. */
export const MAY_CHANGE = /[$<{\\]|[%@]\w+[%@]|(?<![A-Za-z\d])__\w+__|^(ENC)?\[|\bref\+\w+:/;
