// What koi says if a standby differs from the primary in what clients depend on.
export {};
