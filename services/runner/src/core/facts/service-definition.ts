// Re-exports the types that describe a service, as koi-runner reads it from the services directory.
export type { Action, CommonAction, ExtraAction } from '@koi/lib/base/service-action';
export type { ScriptSettings, ServiceDefinition } from '@koi/lib/services/service-description';
