// The time that koi gives for a takeover.
export {};
