# What koi has to know about this agent. The keys are described in guides/agents.md in the manual.
restart: [unit, base-unit]
owns: { unit: unit, triggers: unit, base-unit: unit }
hand-back: { master: [base-unit, triggers, unit], standby: [base-unit] }
