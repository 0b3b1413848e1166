# What koi has to know about this agent. guides/writing-an-agent.md in the manual describes the keys.
restart: [unit, base-unit]
owns: { unit: unit, triggers: unit, base-unit: unit }
hand-back: { master: [base-unit, triggers, unit], standby: [base-unit] }
