/**
 * Matches a text that another tool replaces after ours has run, such as `${TAG}`, `<path:a#b>`, `{{ tag }}`, `%TAG%` or
 * `__TAG__`. Its form says nothing about the final value, so it must not be refused. The charts' schemas use this
 * expression too, so Go must be able to read it.
 */
export const PLACEHOLDER = /[$<{]|%[A-Za-z]|^[A-Z0-9]*_[A-Z0-9_]*$/;
