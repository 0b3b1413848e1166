status: { every: 1s }
